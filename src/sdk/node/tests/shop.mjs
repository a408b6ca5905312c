// An Express application.

import { live } from "confman";
import express from "express";
import { z } from "zod";

const Settings = z.object({ pool: z.object({ size: z.int().positive() }) });
const config = await live("shop/prod", { parse: Settings.parse, cache: "shop.cache" });

const [host = "", port] = process.argv.slice(2);
const app = express().get("/", (_, response) => response.json({ pid: process.pid, size: config.get().pool.size }));
app.listen(Number(port), host);
process.on("SIGTERM", () => process.exit());
