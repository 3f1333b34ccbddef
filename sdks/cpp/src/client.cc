#include "client.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <format>

namespace agones::internal {
namespace {

constexpr std::chrono::milliseconds kMinBackoff(50);
constexpr std::chrono::milliseconds kMaxBackoff(1000);
// A sidecar starts together with its game. For this long, a failed connection causes no back-off.
constexpr std::chrono::seconds kStartTime(5);

std::string Environment(const char* name, const char* fallback) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != '\0' ? value : fallback;
}

Status StatusOf(const HttpResult& result) {
  return !result.transport.ok() || result.status == 200 ? result.transport : DecodeError(result.status, result.body);
}

bool CanRetry(const HttpRequest& request, const HttpResult& result) {
  const bool idempotent = request.method == "GET" || request.path == "/health";
  const bool transient = result.transport.error_code() == UNAVAILABLE || result.status == 503 || result.status == 429;
  return !result.sent || (idempotent && transient);
}

Status Deliver(const GameServerCallback& callback, const dev::sdk::GameServer& game_server) {
  try {
    callback(game_server);
    return {};
  } catch (const std::exception& error) {
    return {UNKNOWN, std::format("a watch callback threw an exception: {}", error.what())};
  } catch (...) {
    return {UNKNOWN, "a watch callback threw an exception"};
  }
}

}  // namespace

Client::Client(Options options)
    : options_(std::move(options)), host_(Environment("AGONES_SDK_GRPC_HOST", "127.0.0.1")) {
  const std::string port = Environment("AGONES_SDK_HTTP_PORT", "9358");
  const char* end = port.data() + port.size();
  if (std::from_chars(port.data(), end, port_).ptr != end || port_ < 1 || port_ > 65535) {
    configuration_ = {INVALID_ARGUMENT,
                      std::format("AGONES_SDK_HTTP_PORT must be a port from 1 to 65535, got \"{}\"", port)};
  }
}

HttpRequest Client::Request(const std::string& method, const std::string& path) const {
  return {host_, port_, method, path, "", Deadline(options_.call_timeout), nullptr};
}

Status Client::Connect() const {
  auto request = Request("GET", "/gameserver?probe=true");
  request.deadline = Deadline(options_.connect_timeout);
  return Send(request, nullptr);
}

Status Client::Call(const std::string& method, const std::string& path, const Fields& fields,
                    Response* response) const {
  auto request = Request(method, path);
  const Status encoded = method == "GET" ? Status() : EncodeBody(fields, request.body);
  return encoded.ok() ? Send(request, response) : encoded;
}

Status Client::Send(const HttpRequest& request, Response* response) const {
  if (!configuration_.ok()) return configuration_;
  for (auto backoff = kMinBackoff;; backoff = std::min(backoff * 2, kMaxBackoff)) {
    const HttpResult result = Exchange(request, lifetime);
    const Status status = StatusOf(result);
    Response ignored;
    if (status.ok()) return DecodeResponse(result.body, response != nullptr ? *response : ignored);
    if (!CanRetry(request, result)) return status;
    if (!result.sent && Clock::now() - created_ < kStartTime) backoff = kMinBackoff;
    lifetime.Wait(std::min(Deadline(backoff), request.deadline), [] { return false; });
    if (Clock::now() >= request.deadline) return status;
  }
}

Status Client::Watch(const GameServerCallback& callback, const Cancellation& cancellation) const {
  if (!configuration_.ok()) return configuration_;
  for (auto backoff = kMinBackoff;; backoff = std::min(backoff * 2, kMaxBackoff)) {
    auto request = Request("GET", "/watch/gameserver");
    request.on_line = [&](const std::string& line) {
      if (cancellation.cancelled()) return;
      dev::sdk::GameServer game_server;
      const Status decoded = DecodeWatchLine(line, game_server);
      if (decoded.ok()) backoff = kMinBackoff;
      Report(decoded.ok() ? Deliver(callback, game_server) : decoded);
    };
    const Status status = StatusOf(Exchange(request, cancellation));
    if (cancellation.cancelled()) return {CANCELLED, "the watch was cancelled"};
    if (shut_down) return {};
    // Report only the first failure of an outage.
    if (backoff == kMinBackoff) Report(status);
    cancellation.Wait(Deadline(backoff), [] { return false; });
  }
}

void Client::Report(const Status& status) const {
  if (status.ok() || status.error_code() == CANCELLED || shut_down) return;
  try {
    if (options_.on_error) return options_.on_error(status);
  } catch (...) {
    // An exception on a background thread would terminate the game, so fall back to stderr.
  }
  std::fprintf(stderr, "Agones SDK: %s\n", status.error_message().c_str());
}

}  // namespace agones::internal
