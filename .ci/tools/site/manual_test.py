"""Builds small manuals to show that a correct one is rendered as on GitHub, and that each kind of mistake fails."""

import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import manual

FILES = {
    "DESIGN.md": "# Design\n\n## Six folders\n",
    "examples/wind/pipeline.yaml": "",
    "docs/README.md": "# Manual\n\n## Guides\n\n[Wind](guides/wind.md)\n",
}

CORRECT = r"""
## The `--start` flag

## New

## New

## `tests.<name>`

[a](#the---start-flag), [b](#new-1), [c](#testsname), [d](../README.md#guides),
[`e`](../../DESIGN.md#six-folders), [f](../../examples/wind) and `x[0](y)`.

| Operator |
|---|
| `a \|\| b` |

```
x[1](y)
```
"""


class Build(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name: str, text: str) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def build(self, guide: str) -> subprocess.CompletedProcess[str]:
        for name, text in FILES.items():
            self.write(name, text)
        self.write("docs/guides/wind.md", f"# Wind\n\n{guide}\n")
        command = [sys.executable, manual.__file__, str(self.root), str(self.root / "out")]
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def fails(self, guide: str, message: str) -> None:
        result = self.build(guide)
        self.assertNotEqual(result.returncode, 0, result.stdout)
        self.assertIn(message, result.stdout)

    def test_correct_manual(self) -> None:
        result = self.build(CORRECT)
        self.assertEqual(result.returncode, 0, result.stdout)
        page = (self.root / "out/html/guides/wind/index.html").read_text(encoding="utf-8")
        self.assertIn(f'"{manual.REPOSITORY}/blob/{manual.REVISION}/DESIGN.md#six-folders"', page)
        self.assertIn(f'"{manual.REPOSITORY}/tree/{manual.REVISION}/examples/wind"', page)
        self.assertIn("<code>a || b</code>", page)
        self.assertEqual(re.findall(r'<(?:script|link)[^>]*"(?:https?:)?//[^>]*>', page), [])

    def test_missing_page(self) -> None:
        self.fails("[a](rain.md)", "rain.md, which is not in the repository")

    def test_missing_picture(self) -> None:
        self.fails("![a](rain.svg)", "rain.svg, which is not in the repository")

    def test_missing_anchor(self) -> None:
        self.fails("[a](../README.md#rain)", "anchor does not exist")

    def test_missing_anchor_on_the_same_page(self) -> None:
        self.fails("[a](#rain)", "anchor does not exist")

    def test_picture_outside_docs(self) -> None:
        self.write("examples/wind/plot.svg", "")
        self.fails("![a](../../examples/wind/plot.svg)", "pictures must be in docs/")

    def test_list_without_a_blank_line(self) -> None:
        self.fails("Causes:\n- wind\n- rain", "needs a blank line before '- wind'")

    def test_table_without_a_blank_line(self) -> None:
        self.fails("Causes:\n| Cause |\n|---|\n| wind |", "needs a blank line before '| Cause |'")

    def test_missing_example(self) -> None:
        self.fails("[a](../../examples/rain)", "rain, which is not in the repository")

    def test_missing_anchor_outside_docs(self) -> None:
        self.fails("[a](../../DESIGN.md#rain)", "there is no such heading")

    def test_page_missing_from_index(self) -> None:
        self.write("docs/rain.md", "# Rain\n")
        self.fails("", "docs/rain.md is not in the navigation")


if __name__ == "__main__":
    unittest.main()
