// Runs the commands on standard input. The argument is the module to test.
import { createInterface } from "node:readline";
import { serve } from "./commands.mjs";

const { AllocatorClient } = await import(process.argv[2]);
for await (const line of createInterface(process.stdin)) serve(AllocatorClient, line, console.log);
