"""manual.py REPOSITORY FOLDER builds the pages in REPOSITORY/docs into a site in FOLDER/html.

The pages are written for GitHub, so Zensical gets a copy in which links that leave docs/ point at the repository's
web view. The navigation comes from docs/README.md. The build fails on a broken link or anchor, on a page that
docs/README.md does not link to, and on a list, table or picture that would work on GitHub but not on the site.

SITE_URL is the address at which the site will be published. SITE_REPOSITORY and SITE_REVISION say where links to
other files lead.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import markdown
import yaml

from like_github import LikeGitHub

HERE = Path(__file__).resolve().parent
INDEX = "README.md"
LOGO = HERE / "../../../dashboard/page/static/icon.svg"  # that of the status page
REPOSITORY = os.environ.get("SITE_REPOSITORY", "https://github.com/aggrun/aggrun")
REVISION = os.environ.get("SITE_REVISION", "main")

# Code is matched too, so that anything in it that looks like a link is skipped.
CODE_OR_LINK = re.compile(r"^ *```.*?^ *```$|`[^`\n]*`|\]\((?P<target>[^()\s]+)\)", re.MULTILINE | re.DOTALL)


def navigation(docs: Path, errors: list[str]) -> list[dict[str, object]]:
    """Makes a section for each ## heading of the index. A page goes into the first section that links to it."""
    unlisted = {page.relative_to(docs).as_posix() for page in docs.rglob("*.md")} - {INDEX}
    sections: list[dict[str, object]] = [{"Overview": INDEX}]
    for section in (docs / INDEX).read_text(encoding="utf-8").split("\n## ")[1:]:
        heading, _, body = section.partition("\n")
        pages = []
        for match in CODE_OR_LINK.finditer(body):
            if match["target"] in unlisted:
                unlisted.remove(match["target"])
                pages.append(match["target"])
        if pages:
            sections.append({heading: pages})
    for page in sorted(unlisted):
        errors.append(f"docs/{page} is not in the navigation: link to it from a section of docs/{INDEX}")
    return sections


def render(text: str) -> str:
    return markdown.markdown(text, extensions=["tables", "pymdownx.superfences", LikeGitHub()])


def rendering_errors(text: str) -> list[str]:
    """Finds the things in a page that GitHub shows correctly, but that would be broken on the site."""
    errors = []
    rendered = render(text)
    # GitHub lets a list or a table interrupt a paragraph, while Python-Markdown treats it as more text.
    for paragraph in re.findall(r"<p>(.*?)</p>", rendered, re.DOTALL):
        line = re.search(r"\n((?:[-*] |1\. |\|).*)", paragraph)
        if line:
            errors.append(f"needs a blank line before {line[1]!r}")
    # A picture outside docs/ now points at the repository's web view, which is a page rather than an image.
    for source in re.findall(r'<img [^>]*src="([^"]*)"', rendered):
        if source.startswith(f"{REPOSITORY}/blob/"):
            errors.append(f"shows {source}, but pictures must be in docs/")
    return errors


def has_anchor(file: Path, anchor: str) -> bool:
    if file.suffix != ".md":
        return False
    rendered = render(file.read_text(encoding="utf-8"))
    return f' id="{anchor}"' in rendered


def with_repository_links(root: Path, page: Path, errors: list[str]) -> str:
    """Returns the text of a page for the site. Anchors within docs/ are left for Zensical to check."""

    def rewrite(match: re.Match[str]) -> str:
        target = match["target"]
        if target is None or re.match(r"#|\w+:", target):
            return match[0]
        path, separator, anchor = target.partition("#")
        file = (page.parent / path).resolve()
        if not file.exists() or not file.is_relative_to(root):
            errors.append(f"{page.relative_to(root)} links to {target}, which is not in the repository")
            return match[0]
        if file.is_file() and file.is_relative_to(root / "docs"):
            return match[0]
        if anchor and not has_anchor(file, anchor):
            errors.append(f"{page.relative_to(root)} links to {target}, but there is no such heading")
        view = "tree" if file.is_dir() else "blob"
        return f"]({REPOSITORY}/{view}/{REVISION}/{file.relative_to(root).as_posix()}{separator}{anchor})"

    return CODE_OR_LINK.sub(rewrite, page.read_text(encoding="utf-8"))


def build(root: Path, folder: Path) -> int:
    errors: list[str] = []
    docs = root / "docs"
    config = yaml.safe_load((HERE / "zensical.yaml").read_text(encoding="utf-8"))
    config["nav"] = navigation(docs, errors)
    config["extra"] = {"social": [{"icon": "fontawesome/brands/github", "link": REPOSITORY, "name": "Source code"}]}
    config["site_url"] = os.environ.get("SITE_URL")

    copy = folder / config["docs_dir"]
    if copy.exists():
        shutil.rmtree(copy)
    shutil.copytree(docs, copy)
    shutil.copy(LOGO, copy / config["theme"]["logo"])
    shutil.copy(HERE / "style.css", copy)
    for page in sorted(docs.rglob("*.md")):
        text = with_repository_links(root, page, errors)
        errors.extend(f"{page.relative_to(root)} {error}" for error in rendering_errors(text))
        (copy / page.relative_to(docs)).write_text(text, encoding="utf-8")
    (folder / "mkdocs.yml").write_text(yaml.safe_dump(config), encoding="utf-8")

    zensical = subprocess.run(
        [sys.executable, "-m", "zensical", "build", "--clean", "--strict"],
        cwd=folder,
        env=os.environ | {"PYTHONPATH": str(HERE)},
        stderr=subprocess.PIPE,
        encoding="utf-8",
    )
    # Zensical colours every character of a warning separately, which makes a log file unreadable.
    sys.stderr.write(re.sub(r"\x1b\[[0-9;]*m", "", zensical.stderr))
    for error in errors:
        print(error, file=sys.stderr)
    return 1 if errors else zensical.returncode


if __name__ == "__main__":
    sys.exit(build(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()))
