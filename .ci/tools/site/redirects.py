"""Forwards the addresses of pages that have moved, so that bookmarks and links from other sites keep working."""

import posixpath
from pathlib import Path

# The script keeps the reader's anchor, since most sections kept their heading. Without scripts, the refresh applies.
PAGE = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>This page has moved</title>
<meta name="robots" content="noindex">
<script>location.replace("{page}" + (location.hash || "{anchor}"))</script>
<meta http-equiv="refresh" content="0; url={page}{anchor}">
<p>This page has <a href="{page}{anchor}">moved</a>.
"""


def folder_of(page: str) -> str:
    """Returns the folder of the site that holds a page: guides/wind.md is served as guides/wind/."""
    return page.removesuffix(".md").removesuffix("README") or "."


def write_redirects(moved: dict[str, str], site: Path, errors: list[str]) -> None:
    """Adds a forwarding page to a built site for each old page. Both sides of moved are paths below docs/."""
    for old, new in moved.items():
        page, separator, anchor = new.partition("#")
        source = site / folder_of(old) / "index.html"
        target = site / folder_of(page) / "index.html"
        if source.exists():
            errors.append(f"docs/{old} is listed as moved, but it exists")
        elif page in moved or not target.exists():
            errors.append(f"docs/{old} has moved to {new}, which is not a page")
        elif anchor and f' id="{anchor}"' not in target.read_text(encoding="utf-8"):
            errors.append(f"docs/{old} has moved to {new}, but there is no such heading")
        else:
            address = posixpath.relpath(folder_of(page), folder_of(old)) + "/"
            source.parent.mkdir(parents=True, exist_ok=True)
            source.write_text(PAGE.format(page=address, anchor=separator + anchor), encoding="utf-8")
