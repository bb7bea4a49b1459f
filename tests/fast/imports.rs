//! The imports between the files of `src` and of the crates, read with the parser of `syn`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use syn::visit::{self, Visit};
use syn::{Attribute, Item, ItemUse, UseTree, Visibility};

/// The folders in `crates` that count as top-level modules.
pub(crate) const CRATES: [&str; 6] = ["topology", "dead-letter", "replay", "brokers", "resources", "worker"];

/// A path from the root of `src`.
pub(crate) type Module = Vec<String>;

/// The paths that one file names, outside of its tests.
#[derive(Default)]
struct Paths {
    used: Vec<Module>,
    /// The re-exported paths, each with its exported name.
    exported: Vec<(String, Module)>,
    children: Vec<String>,
}

impl Paths {
    fn add(&mut self, mut prefix: Module, tree: &UseTree, is_export: bool) {
        let (ident, name) = match tree {
            UseTree::Path(path) => {
                prefix.push(path.ident.to_string());
                return self.add(prefix, &path.tree, is_export);
            }
            UseTree::Group(group) => {
                return group.items.iter().for_each(|item| self.add(prefix.clone(), item, is_export));
            }
            UseTree::Glob(_) => return self.used.push(prefix),
            UseTree::Name(name) => (&name.ident, &name.ident),
            UseTree::Rename(rename) => (&rename.ident, &rename.rename),
        };
        prefix.push(ident.to_string());
        if is_export {
            self.exported.push((name.to_string(), prefix.clone()));
        }
        self.used.push(prefix);
    }
}

/// Whether a module exists only for tests or fuzzing.
fn is_conditional(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.path().is_ident("cfg"))
}

impl Visit<'_> for Paths {
    fn visit_item(&mut self, item: &Item) {
        match item {
            Item::Mod(module) if is_conditional(&module.attrs) => {}
            Item::Mod(module) if module.content.is_none() => self.children.push(module.ident.to_string()),
            item => visit::visit_item(self, item),
        }
    }

    fn visit_item_use(&mut self, item: &ItemUse) {
        self.add(Vec::new(), &item.tree, !matches!(item.vis, Visibility::Inherited));
    }

    fn visit_visibility(&mut self, _: &Visibility) {}

    fn visit_path(&mut self, path: &syn::Path) {
        if path.segments.len() > 1 {
            self.used.push(path.segments.iter().map(|segment| segment.ident.to_string()).collect());
        }
        visit::visit_path(self, path);
    }
}

/// The length of the path of the module's crate.
fn crate_depth(module: &[String]) -> usize {
    module.first().is_some_and(|first| CRATES.contains(&first.as_str())).into()
}

fn read(module: Module, files: &mut BTreeMap<Module, Paths>) {
    let folder =
        if crate_depth(&module) == 0 { "src".to_owned() } else { format!("crates/{}/src", module[0]) };
    let place =
        Path::new(env!("CARGO_MANIFEST_DIR")).join(folder).join(module[crate_depth(&module)..].join("/"));
    let candidates = [place.join("lib.rs"), place.join("mod.rs"), place.with_extension("rs")];
    let text = candidates.iter().find_map(|path| std::fs::read_to_string(path).ok()).expect("a source file");
    let mut paths = Paths::default();
    paths.visit_file(&syn::parse_file(&text).expect("Rust"));
    for child in &paths.children {
        read([module.as_slice(), std::slice::from_ref(child)].concat(), files);
    }
    files.insert(module, paths);
}

/// The file that defines the item at `path` as seen from `from`, following re-exports. `None` for other crates.
fn resolve(files: &BTreeMap<Module, Paths>, from: &[String], path: &[String]) -> Option<Module> {
    if let Some(name) = path[0].strip_prefix("redrive_") {
        return resolve(files, &[name.replace('_', "-")], &[&["self".to_owned()], &path[1..]].concat());
    }
    let mut at = from.to_vec();
    if !["crate", "super", "self"].contains(&path[0].as_str()) && !files[from].children.contains(&path[0]) {
        return None;
    }
    for (index, segment) in path.iter().enumerate() {
        match segment.as_str() {
            "crate" => at.truncate(crate_depth(from)),
            "super" => drop(at.pop()),
            "self" => {}
            _ if files[&at].children.contains(segment) => at.push(segment.clone()),
            _ => {
                let export = files[&at].exported.iter().find(|(name, _)| name == segment);
                let Some((_, target)) = export else { break };
                return resolve(files, &at, &[target, &path[index + 1..]].concat());
            }
        }
    }
    Some(at)
}

/// All pairs of a file and another file that it imports.
pub(crate) fn imports() -> BTreeSet<(Module, Module)> {
    let mut files = BTreeMap::new();
    read(Vec::new(), &mut files);
    for name in CRATES {
        read(vec![name.to_owned()], &mut files);
    }
    let pairs = files.iter().flat_map(|(from, paths)| {
        paths.used.iter().filter_map(|path| Some((from.clone(), resolve(&files, from, path)?)))
    });
    pairs.filter(|(from, to)| from != to).collect()
}
