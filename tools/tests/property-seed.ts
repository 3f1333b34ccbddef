/** Property tests generate the same cases on every run. Set `STADION_SEED` to try others; the soaks choose random seeds. */
import * as fc from "fast-check";

const DEFAULT_SEED = 1_729;

fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: Number(process.env.STADION_SEED || DEFAULT_SEED) });
