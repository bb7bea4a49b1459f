"""Prepares docs/ for mdBook, runs it, and checks the site. hack/docs starts this script."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
DOCS = ROOT / "docs"
SITE = ROOT / "target/site"

CODE_BLOCK = r"^ *(?P<fence>`{3,})(?s:.*?)^ *(?P=fence) *$"
CODE_SPAN = r"(?P<ticks>`+)(?s:.+?)(?P=ticks)"
CODE_OR_LINK = re.compile(rf"{CODE_BLOCK}|{CODE_SPAN}|\]\((?P<target>[^)\s]+)\)", re.MULTILINE)
HTML_TAG = re.compile(r"(?<!\\)<[A-Za-z][A-Za-z0-9-]*(?: [^<>\n]*)?>")


def github_anchors(page: Path) -> list[str]:
    prose = re.sub(CODE_BLOCK, "", page.read_text("utf-8"), flags=re.MULTILINE)
    seen: Counter[str] = Counter()
    anchors = []
    for heading in re.findall(r"^#+ +(.*\S)", prose, re.MULTILINE):
        anchor = re.sub(r"\]\([^)]*\)|[^\w -]", "", heading.lower()).replace(" ", "-")
        anchors.append(f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
        seen[anchor] += 1
    return anchors


def site_path(path: Path) -> Path:
    """The path of a file of docs/ among mdBook's sources."""
    relative = path.relative_to(DOCS)
    return relative.with_name("index.md") if path.name == "README.md" else relative


def list_navigation(index: Path, listed: set[Path], indent: str = "") -> Iterator[str]:
    """Lines of SUMMARY.md from the lists of an index. The pages of another index are nested below it."""
    section = ""  # Written with its first page, because a section may have only links that leave docs/.
    for line in index.read_text("utf-8").splitlines():
        if line.startswith("## ") and not indent:
            section = f"\n# {line[3:]}\n\n"
        elif line.startswith("- ["):
            for title, target in re.findall(r"(?:^-|,) \[([^]]+)\]\(([^):#]+\.md)\)", line):
                page = (index.parent / target).resolve()
                if page.is_relative_to(index.parent) and page.exists() and page not in listed:
                    listed.add(page)
                    yield f"{section}{indent}- [{title}]({site_path(page)})"
                    section = ""
                    if page.name == "README.md":
                        yield from list_navigation(page, listed, indent + "  ")


def rewrite_links(page: Path, repository: str, errors: list[str]) -> str:
    """The page's text for the site: links that leave docs/ lead to the repository."""

    def rewrite(match: re.Match[str]) -> str:
        target = match["target"]
        if not target or urlsplit(target).scheme:
            return match[0]
        name, separator, anchor = target.partition("#")
        path = (page.parent / unquote(name)).resolve() if name else page
        if not path.exists() or not path.is_relative_to(ROOT):
            errors.append(f"{page.relative_to(ROOT)}: {target}: no such file in the repository")
            return match[0]
        if anchor and path.suffix == ".md" and unquote(anchor) not in github_anchors(path):
            errors.append(f"{page.relative_to(ROOT)}: {target}: no such heading")
        if path.is_relative_to(DOCS) and path.is_file():
            name = re.sub(r"README\.md$", "index.md", os.path.relpath(path, page.parent))
        else:
            name = f"{repository}/{'tree' if path.is_dir() else 'blob'}/main/{path.relative_to(ROOT)}"
        return f"]({name}{separator}{anchor})"

    return CODE_OR_LINK.sub(rewrite, page.read_text("utf-8"))


def prepare_book(book: Path, repository: str) -> list[str]:
    """Writes mdBook's sources, and returns the errors in the pages."""
    sources = book / "src"
    shutil.copytree(DOCS, sources, ignore=shutil.ignore_patterns("*.md"))
    shutil.copy(HERE / "book.toml", book)
    shutil.copy(HERE / "site.css", book)
    (book / "theme").mkdir()
    shutil.copy(HERE / "head.hbs", book / "theme")
    shutil.copy(ROOT / "src/console/assets/icon.svg", book / "theme/favicon.svg")
    listed = {DOCS / "README.md"}
    summary = ["[The Redrive manual](index.md)", *list_navigation(DOCS / "README.md", listed)]
    (sources / "SUMMARY.md").write_text("\n".join(summary), "utf-8")
    errors = []
    for page in sorted(DOCS.rglob("*.md")):
        if page not in listed:
            errors.append(f"{page.relative_to(ROOT)}: add the page to docs/README.md, as `- [Title](path)`")
        for tag in HTML_TAG.findall(CODE_OR_LINK.sub("", page.read_text("utf-8"))):
            errors.append(f"{page.relative_to(ROOT)}: browsers would hide {tag}: put it in backticks")
        (sources / site_path(page)).write_text(rewrite_links(page, repository, errors), "utf-8")
    return errors


class BuiltPage(HTMLParser):
    """The anchors and links of a page of the site, and the resources that it loads."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: set[str] = set()
        self.resources: set[str] = set()
        self.feed(path.read_text("utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src"):
                (self.links if tag == "a" else self.resources).add(value)


def check_built_page(page: Path) -> Iterator[str]:
    path = SITE / site_path(page).with_suffix(".html")
    built, name = BuiltPage(path), page.relative_to(ROOT)
    for anchor in sorted(set(github_anchors(page)) - built.anchors):
        yield f"{name}: the site lacks GitHub's anchor #{anchor}: simplify the heading"
    for target in sorted(built.links | built.resources):
        url = urlsplit(target)
        if url.netloc and target in built.resources:
            yield f"{name}: {target} is loaded from another host: copy it to docs/images"
        elif not url.scheme and not (path.parent / unquote(url.path)).exists():
            yield f"{name}: {target}: no such file on the site"


def run_mdbook(book: Path, repository: str) -> list[str]:
    """Returns mdBook's errors and warnings."""
    tool = subprocess.run([ROOT / "hack/tools", "mdbook"], stdout=subprocess.PIPE, text=True)
    if tool.returncode:
        return ["mdBook could not be installed"]
    settings = {"MDBOOK_LOG": "warn", "MDBOOK_OUTPUT__HTML__GIT_REPOSITORY_URL": repository}
    command = [tool.stdout.strip(), "build", str(book), "--dest-dir", str(SITE)]
    result = subprocess.run(command, env=os.environ | settings, stderr=subprocess.PIPE, text=True)
    return [f"mdBook: {result.stderr.strip() or 'failed'}"] if result.returncode or result.stderr else []


def main() -> None:
    repository = os.environ["REPOSITORY"]
    with tempfile.TemporaryDirectory() as book:
        errors = prepare_book(Path(book), repository) or run_mdbook(Path(book), repository)
    errors = errors or [error for page in sorted(DOCS.rglob("*.md")) for error in check_built_page(page)]
    if errors:
        sys.exit("\n".join(f"error: {error}" for error in errors))
    print(f"Open {SITE / 'index.html'} in a browser.")


if __name__ == "__main__":
    main()
