extends Node
## Calls to the SDK server, with deadlines and retries.

## Emitted in each frame, also while the game is paused.
signal ticked

const Exchange := preload("exchange.gd")
const Messages := preload("messages.gd")
const Result := preload("result.gd")

const MIN_BACKOFF := 0.05
const MAX_BACKOFF := 1.0
## A sidecar starts together with its game. For this long, a failed connection causes no back-off.
const START_TIME := 5.0
## A connection that is routed to a replaced SDK server gets no reply, so it is given up early.
const DIAL_TIMEOUT := 2.0
## A longer frame counts as this long, so that loading a level uses up no call's deadline.
const MAX_FRAME := 0.25

## True once the SDK server has responded.
var has_responded := false
## In seconds. It ignores Engine.time_scale.
var now := 0.0

var _host: String
var _port: int
var _last_ticks := Time.get_ticks_msec()


func _init(host: String, port: int) -> void:
	_host = host
	_port = port
	process_mode = PROCESS_MODE_ALWAYS


func _process(_delta: float) -> void:
	var ticks := Time.get_ticks_msec()
	now += minf((ticks - _last_ticks) / 1000.0, MAX_FRAME)
	_last_ticks = ticks
	ticked.emit()


## A call that is still waiting at the exit would be reported as a leak.
func _exit_tree() -> void:
	now = INF
	ticked.emit()


func open(method: HTTPClient.Method, path: String, json: String) -> Exchange:
	return Exchange.new(_host, _port, method, path, json)


## Reads and health pings are retried after any transient error, and other calls only if they
## were never sent. The timeout includes the retries.
func request(
	method: HTTPClient.Method, path: String, fields: Dictionary, shape: Dictionary, timeout: float
) -> Result:
	var is_read := method == HTTPClient.METHOD_GET
	var json := "" if is_read else Messages.encode(fields)
	var deadline := now + timeout
	var delay := MIN_BACKOFF
	var reason := "no response"
	while now < deadline:
		var exchange := open(method, path, json)
		var dial_deadline := minf(deadline, now + DIAL_TIMEOUT)
		exchange.poll()
		while not exchange.outcome and now < (deadline if exchange.is_sent else dial_deadline):
			await ticked
			exchange.poll()
		var outcome := exchange.outcome
		if not outcome:
			continue
		if outcome.ok:
			has_responded = true
			return Messages.decode(exchange.body, shape)
		var is_transient := outcome.code in Exchange.TRANSIENT_CODES.values()
		if exchange.is_sent and not (is_transient and (is_read or path == "/health")):
			return outcome
		reason = outcome.message
		if not exchange.is_sent and now < START_TIME:
			delay = MIN_BACKOFF
		var retry_at := minf(now + delay, deadline)
		while now < retry_at:
			await ticked
		delay = minf(delay * 2, MAX_BACKOFF)
	if now == INF:
		return Result.new(Result.Code.CANCELLED, "the game is quitting")
	return Result.new(Result.Code.DEADLINE_EXCEEDED, "%s timed out: %s" % [path, reason])
