"""A source for pydantic-settings. Only this module needs that package."""

from typing import Any, Unpack

from pydantic import AliasChoices, AliasPath
from pydantic.fields import FieldInfo
from pydantic_settings import BaseSettings, PydanticBaseSettingsSource

from . import Options, load

__all__ = ["ConfmanSource"]


class ConfmanSource(PydanticBaseSettingsSource):
    """Loads a namespace each time the settings are created. Return it from `settings_customise_sources`.

    Like the source for environment variables, it leaves out names without a field, unless `extra` is `allow`.
    """

    def __init__(self, settings_cls: type[BaseSettings], namespace: str, **options: Unpack[Options]) -> None:
        super().__init__(settings_cls)
        self._namespace, self._options = namespace, options

    def get_field_value(self, field: FieldInfo, field_name: str) -> tuple[Any, str, bool]:
        """The base class requires it. `__call__` reads all fields at one revision instead."""
        return None, field_name, False

    def __call__(self) -> dict[str, Any]:
        def fold(name: str) -> str:
            return name if self.config.get("case_sensitive") else name.lower()

        fields = self.settings_cls.model_fields.items()
        known = {fold(alias): alias for name, field in fields for alias in self._aliases(name, field)}
        values = load(self._namespace, parse=lambda tree: tree, **self._options)
        takes_all = self.config.get("extra") == "allow"
        return {known.get(fold(name), name): it for name, it in values.items() if takes_all or fold(name) in known}

    def _aliases(self, name: str, field: FieldInfo) -> list[str]:
        alias = field.validation_alias or name
        choices = alias.choices if isinstance(alias, AliasChoices) else [alias]
        own = [name] if self.config.get("populate_by_name") or self.config.get("validate_by_name") else []
        return own + [str(choice.path[0]) if isinstance(choice, AliasPath) else choice for choice in choices]
