"""Copies the manual, and the files that it links to, into one source folder for mdBook.

Usage: stage.py DESTINATION

The pages link to files all over the repository, but mdBook reads only one folder. Files outside docs/ are therefore
staged under repository/, and the links are rewritten. The site then needs no access to the repository.
"""

import os
import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
SUMMARY = DOCS / "SUMMARY.md"
# Browsers display these files as they are.
KEPT_SUFFIXES = {".json", ".md", ".png", ".svg"}
# Matches a code block, a code span or a relative link. Only the link has the group `path`.
CODE_OR_LINK = re.compile(r"^ *```.*?^ *```|`[^`]*`|\]\((?P<path>[^)#:\s]+)(?=[)#])", re.DOTALL | re.MULTILINE)

OPENAPI_PAGE = DOCS / "reference/openapi.md"
# Swagger UI only displays the document. It sends no requests, because the site is not a node.
OPENAPI_RENDERER = """
<link rel="stylesheet" href="../swagger-ui/swagger-ui.css">
<script src="../swagger-ui/swagger-ui-bundle.js"></script>
<script>
SwaggerUIBundle({
  url: "openapi.json",
  dom_id: "#openapi",
  deepLinking: true,
  defaultModelRendering: "model",
  defaultModelsExpandDepth: 0,
  supportedSubmitMethods: [],
  validatorUrl: null,
});
</script>
"""


def staged_path(file: Path) -> Path:
    """Returns the path of a repository file within the destination."""
    path = file.relative_to(DOCS) if file.is_relative_to(DOCS) else "repository" / file.relative_to(ROOT)
    if path.name == "README.md":
        return path.with_name("index.md")
    if path.suffix in KEPT_SUFFIXES:
        return path
    # With this suffix, a browser shows the file's source instead of downloading or running it.
    return path.with_name(f"{path.name}.txt")


def linked_files(page: Path) -> set[Path]:
    matches = CODE_OR_LINK.finditer(page.read_text(encoding="utf-8"))
    return {(page.parent / match["path"]).resolve() for match in matches if match["path"]}


def staged_text(page: Path) -> str:
    folder = staged_path(page).parent

    def rewrite(match: re.Match[str]) -> str:
        if not match["path"]:
            return match[0]
        target = staged_path((page.parent / match["path"]).resolve())
        return f"]({os.path.relpath(target, folder)}"

    text = CODE_OR_LINK.sub(rewrite, page.read_text(encoding="utf-8"))
    # Mermaid has several megabytes, so only the pages with a diagram load it.
    if "```mermaid" in text:
        script = os.path.relpath("mermaid.min.js", folder)
        text += f'\n<script src="{script}"></script>\n'
    if page == OPENAPI_PAGE:
        text += OPENAPI_RENDERER
    return text


def find_problems(pages: set[Path]) -> list[str]:
    hint = "hint: add it to docs/SUMMARY.md"
    problems = [f"{page.relative_to(ROOT)} is not on the site; {hint}" for page in set(DOCS.rglob("*.md")) - pages]
    for page in filter(Path.is_file, pages):
        for file in linked_files(page):
            link = f"{page.relative_to(ROOT)} links to {os.path.relpath(file, ROOT)}"
            if not file.is_file() or not file.is_relative_to(ROOT):
                problems.append(f"{link}, which is not a file of the repository")
            elif file.suffix == ".md" and file not in pages:
                problems.append(f"{link}, which is not on the site; {hint}")
    return sorted(problems)


def stage(destination: Path) -> None:
    pages = linked_files(SUMMARY) | {SUMMARY}
    if problems := find_problems(pages):
        sys.exit("\n".join(problems))
    for file in pages.union(*map(linked_files, pages)):
        copy = destination / staged_path(file)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if file in pages:
            copy.write_text(staged_text(file), encoding="utf-8")
        else:
            shutil.copyfile(file, copy)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    stage(Path(sys.argv[1]))
