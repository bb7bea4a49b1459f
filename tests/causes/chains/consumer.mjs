// Provokes faults in Node.js libraries.
import axios from "axios";
import Joi from "joi";
import jwt from "jsonwebtoken";
import mysql from "mysql2/promise";
import { formatChain } from "./report.mjs";

const { API, TAX, MAIL, ORDERS } = process.env;
const database = await mysql.createConnection({ socketPath: "db.sock", database: "shop" });
class ShippingError extends Error {}

const query = async (sql, ...values) => await database.query(sql, values);
const getParcel = async (o, base, respond) => await axios.get(`${base}/parcels/${o.id}`, { headers: { respond } });
const getLabel = async (o, base, respond) => await fetch(`${base}/labels/${o.id}`, { headers: { respond } });
const loadRoute = async () => await mysql.createConnection({ socketPath: "routes.sock" });
const saveRoute = async () => await mysql.createConnection({ socketPath: "routes.sock" });
const validate = async (parcel) => await Joi.object({ email: Joi.string().email(), kg: Joi.number().max(30) }).validateAsync(parcel);
const countItems = (o) => o.items.length;
const countCoupons = (o) => o.coupons.length;
function refuse(reason) {
  throw new ShippingError(reason);
}

const faults = {
  "plain missing-table": (o) => query("select * from parcels where id = ?", o.id),
  "plain null-column": (o) => query("update invoices set cents = null where id = ?", o.id),
  "plain email": (o) => validate({ email: o.name }),
  "plain weight": (o) => validate({ kg: o.id }),
  "plain expired": (o) => jwt.verify(jwt.sign(o, "test", { expiresIn: -o.id }), "test"),
  "status forbidden": (o) => getParcel(o, API, 403),
  "status conflict": (o) => getParcel(o, API, 409),
  "status gateway-timeout": (o) => getParcel(o, API, 504),
  "target tax-down": (o) => getParcel(o, TAX, 200),
  "target mail-down": (o) => getParcel(o, MAIL, 200),
  "wrapper refused": (o) => getLabel(o, MAIL, 200),
  "wrapper disconnected": (o) => getLabel(o, API, 0),
  "wrapper redirect-loop": (o) => getLabel(o, API, 302),
  "outage database-down": (o) => (o.index % 2 ? loadRoute() : saveRoute()),
  "place items": countItems,
  "place coupons": countCoupons,
  "word not-json": (o) => JSON.parse(o.name),
  "word no-carrier": (o) => refuse(`No carrier accepts product ${o.slug}`),
  "language address": (o) => refuse(`荷物${o.id}の配送先住所が不正です`),
  "language shipped": (o) => refuse(`荷物${o.id}はすでに発送されています`),
};
for (const [label, handle] of Object.entries(faults)) {
  for (const order of JSON.parse(ORDERS)) {
    try {
      await handle(order);
    } catch (error) {
      console.log(JSON.stringify([label, error.constructor.name, error.message, formatChain(error)]));
    }
  }
}
await database.end();
