import { createRequire } from "node:module";
import { json } from "node:stream/consumers";

// Only `require` searches NODE_PATH.
const { DiagnosticSeverity, Parser } = createRequire(import.meta.url)("@asyncapi/parser");

const errors = [];
for (const document of await json(process.stdin)) {
  const diagnostics = await new Parser().validate(JSON.stringify(document));
  const found = diagnostics.filter(({ severity }) => severity === DiagnosticSeverity.Error);
  errors.push(found.map(({ path, message }) => `${path.join("/")}: ${message}`));
}
console.log(JSON.stringify(errors));
