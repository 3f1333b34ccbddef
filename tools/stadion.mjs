#!/usr/bin/env node
/** The `stadion` command. It runs the bundle if that is up to date, and the sources otherwise. */
import "./require-node.mjs";
import { isBundled } from "./bundled.mjs";

// The SDK server is a separate program with its own flags. It shows `argv[1]` as its name.
const name = process.argv[2] === "sdk-server" ? "sdk-server" : "stadion";
if (name === "sdk-server") process.argv.splice(1, 2, "stadion sdk-server");
await import(new URL(isBundled() ? `../dist/${name}.mjs` : `../src/bin/${name}.ts`, import.meta.url).href);
