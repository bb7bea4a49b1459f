//! What an expression may use, checked once when it is compiled.

use std::collections::BTreeSet;
use std::sync::Arc;

use cel::Program;
use cel::common::ast::{CallExpr, ComprehensionExpr, EntryExpr, Expr, IdedExpr, LiteralValue, SelectExpr};
use regex::RegexBuilder;

use super::body_functions;
use super::body_functions::literal;

/// The variables that an expression can read.
const VARIABLES: [&str; 3] = ["headers", "properties", "body"];

/// A further variable, which only Kafka's records have.
pub(super) const RECORD_KEY: &str = "recordKey";

/// The fields of `properties`.
const PROPERTIES: [&str; 14] = [
    "exchange",
    "routingKey",
    "contentType",
    "contentEncoding",
    "deliveryMode",
    "priority",
    "correlationId",
    "replyTo",
    "expiration",
    "messageId",
    "timestamp",
    "type",
    "userId",
    "appId",
];

/// The available functions; the loops `all`, `exists`, `exists_one`, `map` and `filter` and the test `has` are
/// macros, which are expanded before this check.
const FUNCTIONS: [&str; 14] = [
    "size",
    "contains",
    "startsWith",
    "endsWith",
    "matches",
    "string",
    "int",
    "uint",
    "double",
    "bool",
    "bytes",
    "type",
    body_functions::TYPE,
    body_functions::STRING,
];

/// How often an expression may name the body, since most uses copy it.
const MAX_BODIES: u64 = 8;

/// The size of all compiled patterns of an expression. Each gets an equal share, and at most half.
const PATTERN_BYTES: usize = 20 << 20;

/// A position in the source; both numbers count from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ExpressionPosition {
    /// The line.
    pub(super) line: usize,
    /// The column in characters.
    pub(super) column: usize,
}

/// What is wrong, and where.
pub(super) struct ExpressionProblem {
    pub(super) place: ExpressionPosition,
    pub(super) message: String,
}

/// The type of the variable `body`, which follows from how the expression uses it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum BodyForm {
    #[default]
    Bytes,
    /// The expression searches the body for a string.
    Text,
    /// The expression selects a field or an element of the body.
    Json,
}

/// What an expression reads.
#[derive(Clone, Debug, Default)]
pub(super) struct UsedFields {
    /// Its regular expressions.
    pub(super) patterns: Arc<Vec<regex::Regex>>,
    pub(super) headers: bool,
    pub(super) properties: bool,
    pub(super) record_key: bool,
    pub(super) body_form: BodyForm,
    /// Whether it has `string(body)`.
    pub(super) body_as_string: bool,
    /// The pointers of `bodyType` and `bodyString`.
    pub(super) pointers: BTreeSet<String>,
    /// The constant paths below the variable `body`.
    pub(super) body_paths: BTreeSet<Vec<String>>,
    /// The constants that the whole body is searched for.
    pub(super) body_texts: Vec<String>,
    /// Whether the whole body is searched for a text that is no constant.
    pub(super) has_computed_text: bool,
    /// Whether it reads the size, the start or the end of the whole body.
    pub(super) measures_body: bool,
    pub(super) body_variable: bool,
    pub(super) loops: bool,
    /// The number of its syntax nodes. Each is evaluated once, or once per iteration of a loop.
    pub(super) parts: u64,
    /// How often headers or properties are named inside a loop.
    pub(super) inside: u64,
    /// How often they are named outside a loop, plus the uses of a loop's own variables.
    pub(super) outside: u64,
    /// How often the body is named.
    pub(super) bodies: u64,
}

/// Checks a program, and returns the fields that it reads.
pub(super) fn check(program: &Program, allow_body: bool) -> Result<UsedFields, ExpressionProblem> {
    let mut check = ExpressionCheck { program, allow_body, uses: UsedFields::default(), bound: Vec::new() };
    let root = program.expression();
    if let Some(what) = other_than_truth(&root.expr) {
        let message = format!("the expression gives {what}: compare it, so that it is true or false");
        return Err(check.found(root, message));
    }
    check.walk(root, false)?;
    Ok(check.uses)
}

struct ExpressionCheck<'a> {
    program: &'a Program,
    allow_body: bool,
    uses: UsedFields,
    /// The variables of the loop that is being walked.
    bound: Vec<&'a str>,
}

impl<'a> ExpressionCheck<'a> {
    fn walk(&mut self, node: &'a IdedExpr, in_loop: bool) -> Result<(), ExpressionProblem> {
        self.uses.parts += 1;
        self.uses.body_paths.extend(body_path(node).filter(|path| !path.is_empty()));
        match &node.expr {
            Expr::Unspecified | Expr::Literal(_) => Ok(()),
            Expr::Ident(name) => self.variable(node, name, in_loop),
            Expr::Select(select) => self.select(node, select, in_loop),
            Expr::Call(call) => self.call(node, call, in_loop),
            Expr::Comprehension(of) => self.comprehension(node, of, in_loop),
            Expr::List(list) => list.elements.iter().try_for_each(|element| self.walk(element, in_loop)),
            Expr::Map(map) => map.entries.iter().try_for_each(|entry| match &entry.expr {
                EntryExpr::MapEntry(entry) => {
                    self.walk(&entry.key, in_loop)?;
                    self.walk(&entry.value, in_loop)
                }
                EntryExpr::StructField(field) => self.walk(&field.value, in_loop),
            }),
            Expr::Struct(of) => {
                Err(self.found(node, format!("there is no type {:?}: compare single values", of.type_name)))
            }
        }
    }

    fn variable(&mut self, node: &IdedExpr, name: &str, in_loop: bool) -> Result<(), ExpressionProblem> {
        // The accumulator that a macro makes has a name that no expression can contain.
        if name.starts_with('@') || self.bound.contains(&name) {
            self.uses.outside += 1;
            return Ok(());
        }
        // A loop's range is evaluated only once, so it does not count as repeated.
        let is_repeated = !self.bound.is_empty();
        self.uses.inside += u64::from(is_repeated);
        self.uses.outside += u64::from(!is_repeated);
        match name {
            "headers" => self.uses.headers = true,
            "properties" => self.uses.properties = true,
            RECORD_KEY if self.allow_body => self.uses.record_key = true,
            RECORD_KEY => {
                let message = "the pipeline hides keys together with bodies: set replayPolicy.allowBody in the RetryPipeline";
                return Err(self.found(node, message.to_owned()));
            }
            "body" => {
                self.uses.body_variable = true;
                return self.body(node, in_loop);
            }
            _ => {
                let message = format!("there is no variable {name:?}: there are {}", VARIABLES.join(", "));
                return Err(self.found(node, message));
            }
        }
        Ok(())
    }

    fn body(&mut self, node: &IdedExpr, in_loop: bool) -> Result<(), ExpressionProblem> {
        self.uses.bodies += 1;
        let message = if !self.allow_body {
            "the pipeline does not let expressions read bodies: set replayPolicy.allowBody in the RetryPipeline, or compare headers and properties"
        } else if in_loop {
            "body may not be read inside all, exists, exists_one, map or filter, and they can't iterate over it: compare single fields, such as body.items[0].id"
        } else if self.uses.bodies > MAX_BODIES {
            "body is read more than 8 times: read it less often"
        } else {
            return Ok(());
        };
        Err(self.found(node, message.to_owned()))
    }

    fn select(
        &mut self,
        node: &'a IdedExpr,
        select: &'a SelectExpr,
        in_loop: bool,
    ) -> Result<(), ExpressionProblem> {
        let is_properties = matches!(&select.operand.expr, Expr::Ident(name) if name == "properties")
            && !self.bound.contains(&"properties");
        if is_properties && !PROPERTIES.contains(&select.field.as_str()) {
            let message =
                format!("there is no property {:?}: there are {}", select.field, PROPERTIES.join(", "));
            return Err(self.found(node, message));
        }
        if is_body(&select.operand) {
            self.uses.body_form = BodyForm::Json;
        }
        self.walk(&select.operand, in_loop)
    }

    fn call(
        &mut self,
        node: &'a IdedExpr,
        call: &'a CallExpr,
        in_loop: bool,
    ) -> Result<(), ExpressionProblem> {
        let name = call.func_name.as_str();
        let is_operator = !name.starts_with(|c: char| c.is_alphabetic());
        if !is_operator && !FUNCTIONS.contains(&name) {
            let loops = "has, all, exists, exists_one, map, filter";
            let message = format!(
                "there is no function {name:?} with these arguments: the functions are {}, {loops}",
                FUNCTIONS.join(", ")
            );
            return Err(self.found(node, message));
        }
        self.uses.body_form = self.uses.body_form.max(body_form(call));
        self.uses.body_as_string |= call.func_name == "string" && call.args.iter().any(is_body);
        if body_functions::check(call).map_err(|message| self.found(node, message))? {
            self.uses.pointers.extend(call.args.iter().filter_map(literal).map(str::to_owned));
            self.body(node, in_loop)?;
        }
        if call.target.as_deref().is_some_and(is_whole_body) {
            self.uses.has_computed_text |=
                call.args.iter().any(|part| !matches!(part.expr, Expr::Literal(_)));
            self.uses.body_texts.extend(call.args.iter().filter_map(literal).map(str::to_owned));
        }
        self.uses.measures_body |= matches!(name, "size" | "startsWith" | "endsWith")
            && call.target.as_deref().or(call.args.first()).is_some_and(is_whole_body);
        if name == "matches" {
            self.regex(node, call, in_loop)?;
        }
        call.target
            .iter()
            .map(|target| &**target)
            .chain(&call.args)
            .try_for_each(|part| self.walk(part, in_loop))
    }

    fn regex(&mut self, node: &IdedExpr, call: &CallExpr, in_loop: bool) -> Result<(), ExpressionProblem> {
        if in_loop {
            let message = "matches may not be used inside all, exists, exists_one, map or filter: use contains, startsWith or endsWith there";
            return Err(self.found(node, message.to_owned()));
        }
        if call.target.iter().map(|target| &**target).chain(&call.args).any(reads_body) {
            let message = "matches may not search bodies: use contains, startsWith or endsWith";
            return Err(self.found(node, message.to_owned()));
        }
        let Some(Expr::Literal(LiteralValue::String(pattern))) = call.args.last().map(|last| &last.expr)
        else {
            let message = "matches takes its pattern as a quoted string: write one, such as matches(\"^a\")";
            return Err(self.found(node, message.to_owned()));
        };
        if call.target.iter().count() + call.args.len() != 2 {
            return Err(self.found(
                node,
                "matches takes one string and one pattern: write TEXT.matches(\"^a\")".to_owned(),
            ));
        }
        let share = PATTERN_BYTES / self.program.source_info().source.matches("matches").count().max(2);
        let Ok(regex) = RegexBuilder::new(pattern.inner()).size_limit(share).build() else {
            let message = "the pattern of matches is not a regular expression, or is too large: use the syntax of RE2, and [a-z0-9] instead of \\w";
            return Err(self.found(node, message.to_owned()));
        };
        Arc::make_mut(&mut self.uses.patterns).push(regex);
        Ok(())
    }

    fn comprehension(
        &mut self,
        node: &'a IdedExpr,
        of: &'a ComprehensionExpr,
        in_loop: bool,
    ) -> Result<(), ExpressionProblem> {
        if in_loop {
            let message = "all, exists, exists_one, map and filter may not be nested: use two of them joined by && or ||";
            return Err(self.found(node, message.to_owned()));
        }
        self.uses.loops = true;
        // The range counts as inside the loop too, so a loop over another loop's result is refused as nested.
        self.walk(&of.iter_range, true)?;
        self.walk(&of.accu_init, true)?;
        let names = [Some(&of.iter_var), of.iter_var2.as_ref(), Some(&of.accu_var)];
        self.bound = names.into_iter().flatten().map(String::as_str).collect();
        for part in [&of.loop_cond, &of.loop_step, &of.result] {
            self.walk(part, true)?;
        }
        self.bound.clear();
        Ok(())
    }

    fn found(&self, node: &IdedExpr, message: String) -> ExpressionProblem {
        ExpressionProblem { place: self.place(node), message }
    }

    /// The position of the node's first character.
    fn place(&self, node: &IdedExpr) -> ExpressionPosition {
        let info = self.program.source_info();
        let start = info.offset_for(node.id).map_or(0, |(start, _)| start as usize);
        // `start` is a byte offset at a character boundary.
        let before = info.source.get(..start).unwrap_or_default();
        let line = before.matches('\n').count() + 1;
        let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
        ExpressionPosition { line, column }
    }
}

fn is_body(node: &IdedExpr) -> bool {
    matches!(&node.expr, Expr::Ident(name) if name == "body")
}

/// `body` or `string(body)`.
fn is_whole_body(node: &IdedExpr) -> bool {
    is_body(node)
        || matches!(&node.expr, Expr::Call(call) if call.func_name == "string" && call.args.iter().any(is_body))
}

/// The names in `body.a.b`, `body["a"]` or `"a" in body`.
fn body_path(node: &IdedExpr) -> Option<Vec<String>> {
    let below = |parent: &IdedExpr, name: &str| Some([body_path(parent)?, vec![name.to_owned()]].concat());
    match &node.expr {
        Expr::Select(select) => below(&select.operand, &select.field),
        Expr::Call(call) => match (call.func_name.as_str(), call.args.as_slice()) {
            ("_[_]", [parent, name]) => below(parent, literal(name)?),
            ("@in", [name, parent]) if is_body(parent) => below(parent, literal(name)?),
            _ => None,
        },
        _ => is_body(node).then(Vec::new),
    }
}

fn body_form(call: &CallExpr) -> BodyForm {
    let is_string = |node: &IdedExpr| matches!(node.expr, Expr::Literal(LiteralValue::String(_)));
    match (call.func_name.as_str(), call.target.as_deref(), call.args.as_slice()) {
        ("_[_]", _, [operand, _]) | ("@in", _, [_, operand]) if is_body(operand) => BodyForm::Json,
        ("contains" | "startsWith" | "endsWith", Some(target), [part])
            if is_body(target) && is_string(part) =>
        {
            BodyForm::Text
        }
        _ => BodyForm::Bytes,
    }
}

fn reads_body(node: &IdedExpr) -> bool {
    node.references().has_variable("body") || node.references().has_function(body_functions::STRING)
}

/// Describes the result of an expression that is visibly not a boolean; `None` if it may be one.
fn other_than_truth(expr: &Expr) -> Option<&'static str> {
    match expr {
        Expr::Literal(LiteralValue::Boolean(_)) => None,
        Expr::Literal(_) => Some("a constant"),
        Expr::List(_) => Some("a list"),
        Expr::Map(_) | Expr::Struct(_) => Some("a table"),
        Expr::Ident(name) if VARIABLES.contains(&name.as_str()) => Some("a whole variable"),
        Expr::Call(call) => match call.func_name.as_str() {
            "_+_" | "_-_" | "_*_" | "_/_" | "_%_" | "-_" => Some("the result of a calculation"),
            "size" | "int" | "uint" | "double" => Some("a number"),
            "string" | "bytes" | "type" | body_functions::TYPE | body_functions::STRING => Some("a text"),
            _ => None,
        },
        _ => None,
    }
}
