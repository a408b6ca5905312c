"""Reads recipes from the manual."""

import re

from sdk.processes import ROOT


def blocks(page: str, title: str, language: str) -> list[str]:
    """The code blocks of one section."""
    text = (ROOT / "src/docs" / page).read_text()
    section = text.split(f"\n## {title}\n")[1].split("\n## ")[0]
    found = re.findall(f"```{language}\n(.*?)```", section, re.DOTALL)
    assert found, f"{page}, {title}: there is no block of {language}"
    return found


def replace(recipe: str, example: str, actual: str) -> str:
    """Fails if the example is missing, so that no client contacts an address of the manual."""
    assert example in recipe, f"{example} is missing in {recipe}"
    return recipe.replace(example, actual)
