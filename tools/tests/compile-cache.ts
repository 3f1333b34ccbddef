/** Shares what this worker has compiled with the other workers. Node.js would only write it when the worker exits. */
import { flushCompileCache } from "node:module";

flushCompileCache();
