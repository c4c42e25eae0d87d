import js from "@eslint/js";
import globals from "globals";
import typescript from "typescript-eslint";

export default [
  js.configs.recommended,
  { languageOptions: { globals: globals.node } },
  ...typescript.config({
    files: ["**/*.ts"],
    extends: [typescript.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true } },
  }),
  { rules: { "max-lines": ["error", 500] } },
  { files: ["**/*.ts"], rules: { "max-lines-per-function": ["error", 70] } },
];
