"""An extension of Python-Markdown that renders anchors and table cells the way GitHub does."""

import html
import re
from xml.etree.ElementTree import Element

from markdown import Extension, Markdown
from markdown.extensions.toc import render_inner_html, strip_tags
from markdown.treeprocessors import Treeprocessor


class Anchors(Treeprocessor):
    """Gives headings GitHub's anchors: "The `--start` flag" gets the---start-flag, and a second "New" gets new-1."""

    def run(self, root: Element) -> None:
        taken: set[str] = set()
        for element in root.iter():
            if not re.fullmatch(r"h[1-6]", element.tag):
                continue
            title = html.unescape(strip_tags(render_inner_html(element, self.md)))
            slug = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
            anchor = slug
            repeats = 0
            while anchor in taken:
                repeats += 1
                anchor = f"{slug}-{repeats}"
            taken.add(anchor)
            element.set("id", anchor)


class Pipes(Treeprocessor):
    """Removes the backslash that GitHub needs before a pipe in a table cell, even inside code."""

    def run(self, root: Element) -> None:
        for code in root.iterfind(".//table//code"):
            code.text = (code.text or "").replace(r"\|", "|")


class LikeGitHub(Extension):
    def extendMarkdown(self, md: Markdown) -> None:
        # Both run after inline markup (priority 20) and before the table of contents (priority 5).
        md.treeprocessors.register(Anchors(md), "github_anchors", 7)
        md.treeprocessors.register(Pipes(md), "github_pipes", 7)


def makeExtension() -> Extension:
    return LikeGitHub()
