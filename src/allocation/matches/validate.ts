/** Validates the requests of the match service. A field that is dropped would widen a request, so unknown ones are refused. */

import { fromJson, type JsonValue } from "@bufbuild/protobuf";
import { MAX_HELD_BYTES, MAX_HOLD_SECONDS, MAX_KEY_LENGTH } from "#api/allocation/limits.ts";
import { isJsonObject } from "#api/meta/json.ts";
import { isDns1123Label, isDns1123Subdomain, isLabelValue, isQualifiedName } from "#api/meta/names.ts";
import { ANNOTATIONS_MAX_BYTES } from "#api/meta/object.ts";
import { shown } from "#api/meta/quote.ts";
import { badRequest } from "#api/meta/status.ts";
import {
  type CheckMatchesRequest,
  CheckMatchesRequestSchema,
  type JoinMatchRequest,
  JoinMatchRequestSchema,
  type ListMatchesRequest,
  ListMatchesRequestSchema,
  type MatchRequest,
  MatchService,
} from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { isDerivedKey } from "#rules/allocation/key-chain.ts";
import { isPosition } from "#rules/match/decide-match.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { misspelled } from "../protocol/mistakes.ts";
import { type Input, MAX_CHECKED, MAX_PAGE_SIZE, type Method, nameIn } from "./service.ts";

export const MAX_LABELS = 32;

type Rule = (value: string) => readonly string[];

const atMost =
  (length: number): Rule =>
  (value) =>
    value.length > length ? [`must have at most ${length} characters`] : [];

function check(field: string, value: string, rule: Rule): void {
  const [problem] = value ? rule(value) : [];
  if (problem) throw badRequest(`${field}: ${shown(value)}: ${problem}`);
}

/** Validates a request's fields. Throws BadRequest. */
export function checkRequest(request: Input<Method>): void {
  const [unknown] = request.$unknown ?? [];
  if (unknown) throw badRequest(`unknown field number ${unknown.no}`);
  if (!request.namespace) throw badRequest("namespace is required");
  check("namespace", request.namespace, isDns1123Label);
  check("region", request.region, isLabelValue);
  if ("fleet" in request) check("fleet", request.fleet, isLabelValue);
  if (request.$typeName === CheckMatchesRequestSchema.typeName) checkCount(request);
  else if (request.$typeName === ListMatchesRequestSchema.typeName) checkList(request);
  else if (request.$typeName === JoinMatchRequestSchema.typeName) checkJoin(request);
  else checkName(request);
}

/** A bad entry is reported in the response, so that it hides no other match's end. */
function checkCount({ matches, source }: CheckMatchesRequest): void {
  check("source", source, atMost(MAX_KEY_LENGTH));
  const count = Object.keys(matches).length;
  if (count > MAX_CHECKED) throw badRequest(`matches: at most ${MAX_CHECKED} are allowed, got ${count}`);
}

function checkJoin(request: JoinMatchRequest): void {
  const { players, list, holdSeconds } = request;
  checkName(nameIn(request));
  check("list", list, atMost(MAX_KEY_LENGTH));
  if (players.length === 0) throw badRequest("players: at least one is required");
  const empty = players.indexOf("");
  if (empty >= 0) throw badRequest(`players[${empty}]: must not be empty`);
  const bytes = Buffer.byteLength(JSON.stringify(players));
  if (bytes > MAX_HELD_BYTES) throw badRequest(`players: must total at most ${MAX_HELD_BYTES} bytes, got ${bytes}`);
  if (holdSeconds < 0 || holdSeconds > MAX_HOLD_SECONDS)
    throw badRequest(`holdSeconds must be from 0 to ${MAX_HOLD_SECONDS}, got ${holdSeconds}`);
}

function checkName({ matchId, world, gameServerName, matchUid, key, generation }: MatchRequest): void {
  check("key", key, (text) => (isDerivedKey(text) ? [] : ["must be 32 hexadecimal digits"]));
  if (generation < 0) throw badRequest(`generation must be 0 or more, got ${generation}`);
  // The clients set an ID as an annotation, so an allocation can have a longer one than its field `matchId` allows.
  check("matchId", matchId, atMost(ANNOTATIONS_MAX_BYTES));
  check("world", world, atMost(MAX_KEY_LENGTH));
  check("gameServerName", gameServerName, isDns1123Subdomain);
  check("matchUid", matchUid, atMost(MAX_KEY_LENGTH));
  // A server's name alone would also name its next match.
  if (!matchId && !world && !(gameServerName && matchUid))
    throw badRequest("matchId, world, or gameServerName with matchUid is required");
}

function checkList({ labels, freeSeats, list, pageSize, pageToken }: ListMatchesRequest): void {
  if (freeSeats < 0) throw badRequest(`freeSeats must be 0 or more, got ${freeSeats}`);
  if (list && !freeSeats) throw badRequest(`list: ${shown(list)}: needs freeSeats`);
  check("list", list, atMost(MAX_KEY_LENGTH));
  const entries = Object.entries(labels);
  if (entries.length > MAX_LABELS) throw badRequest(`labels: at most ${MAX_LABELS} are allowed, got ${entries.length}`);
  for (const [key, value] of entries) {
    check("labels", key, isQualifiedName);
    check(`labels[${key}]`, value, isLabelValue);
  }
  if (pageSize < 0 || pageSize > MAX_PAGE_SIZE)
    throw badRequest(`pageSize must be from 0 to ${MAX_PAGE_SIZE}, got ${pageSize}`);
  check("pageToken", pageToken, (token) => (isPosition(token) ? [] : ["must be the nextPageToken of a response"]));
}

/** Parses a REST body as the method's request. Throws BadRequest. */
export function requestFromJson<M extends Method>(method: M, body: unknown): Input<M> {
  const { input } = MatchService.method[method];
  if (!isJsonObject(body)) throw badRequest("the body must be a JSON object");
  const names = input.fields.map(({ jsonName }) => jsonName);
  const unknown = Object.keys(body).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw badRequest(misspelled("UnknownField", `unknown field ${shown(unknown)}`, unknown, names).message);
  try {
    return fromJson(input, body as JsonValue) as Input<M>;
  } catch (error) {
    throw badRequest(messageOf(error).slice(0, 300));
  }
}
