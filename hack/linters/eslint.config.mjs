import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import globals from "globals";
import typescript from "typescript-eslint";

export default defineConfig(
  js.configs.recommended,
  { files: ["**/*.{ts,cts,mts}"], extends: [typescript.configs.recommended] },
  { languageOptions: { globals: { ...globals.browser, ...globals.node } } },
);
