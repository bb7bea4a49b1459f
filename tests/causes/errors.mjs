// Prints [cause, type, message] for each scenario and input.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import Ajv from "ajv";
import axios from "axios";
import pg from "pg";
import { z } from "zod";

const api = axios.create({ baseURL: process.env.API_URL, proxy: false });
const db = new pg.Client(process.env.DATABASE_URL);
await db.connect();
const order = z.object({ customer: z.string(), items: z.array(z.object({ quantity: z.number() })) });
const ajv = new Ajv();

async function closedUrl() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return `http://127.0.0.1:${port}`;
}

function validate(schema, data) {
  if (!ajv.validate(schema, data)) throw new Error(ajv.errorsText());
}

const itemsEndingWith = (x, last) => [...Array(x.number % 12).fill({ quantity: 1 }), last];
const itemsSchema = {
  type: "array",
  items: { type: "object", required: ["quantity"], properties: { quantity: { type: "integer" } } },
};

const scenarios = {
  "pg/unique-email": (x) => db.query("insert into customers values (gen_random_uuid(), $1)", [x.email]),
  "pg/unique-id": (x) => db.query("insert into customers values ($1)", [x.id]),
  "pg/name-as-uuid": (x) => db.query("select * from customers where id = $1", [x.name]),
  "pg/milliseconds-as-integer": (x) => db.query("insert into orders (total) values ($1)", [Date.parse(x.time)]),
  "pg/local-date-format": (x) => db.query("select $1::timestamptz", [new Date(x.time).toString()]),
  "axios/404": (x) => api.get(`/customers/${x.token}`),
  "axios/429": (x) => api.get(`/charges/${x.id}`),
  "axios/503": (x) => api.get(`/stock/${x.sku}`),
  "axios/timeout": (x) => api.get(`/reports/${x.number}`, { timeout: 100 }),
  "axios/refused": async (x) => api.get(`${await closedUrl()}/orders/${x.id}`),
  "fetch/refused": async (x) => fetch(`${await closedUrl()}/orders/${x.id}`),
  "json/truncated": (x) => JSON.parse(JSON.stringify(x).slice(0, 20 + (x.number % 150))),
  "json/plain-text": (x) => JSON.parse(`${x.name} <${x.email}>`),
  "zod/missing-customer": () => order.parse({ items: [] }),
  "zod/string-quantity": (x) => order.parse({ customer: x.token, items: itemsEndingWith(x, { quantity: "2" }) }),
  "ajv/missing-quantity": (x) => validate(itemsSchema, itemsEndingWith(x, {})),
  "ajv/string-quantity": (x) => validate(itemsSchema, itemsEndingWith(x, { quantity: "2" })),
  "runtime/missing-address": (x) => x.address.city,
  "runtime/missing-payment": (x) => x.payment.amount,
  "runtime/sku-as-bigint": (x) => BigInt(x.sku),
  "runtime/missing-upload": (x) => readFile(`uploads/${x.token}/${x.name}.png`),
  "runtime/missing-invoice": (x) => readFile(`invoices/${x.time.slice(0, 10)}/${x.number}.pdf`),
};

for (const [cause, scenario] of Object.entries(scenarios)) {
  for (const input of JSON.parse(process.env.INPUTS)) {
    try {
      await scenario(input);
    } catch (error) {
      console.log(JSON.stringify([`javascript/${cause}`, error.constructor.name, error.message]));
      continue;
    }
    throw new Error(`${cause} did not fail`);
  }
}
await db.end();
