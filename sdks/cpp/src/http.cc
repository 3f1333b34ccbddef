#include "http.h"

#include <httplib.h>

#include <csignal>
#include <format>
#include <future>

namespace agones::internal {
namespace {

constexpr std::size_t kMaxMessageBytes = 16 << 20;

/// Keeps a write to a closed socket from killing the game, without changing the game's signal handlers.
void BlockSigpipeOnThisThread() {
#ifndef _WIN32
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
#endif
}

struct Progress {
  int status = 0;
  std::string bytes;
  bool finished = false;
  httplib::Error error = httplib::Error::Unknown;
};

/// Runs a request on its own thread, because only another thread can interrupt cpp-httplib.
class Transfer {
 public:
  Transfer(const HttpRequest& request, const Cancellation& parent)
      : client_(request.host, request.port), cancellation_(&parent) {
    // Connecting cannot be interrupted, so each attempt is short. Exchange() enforces the real deadline.
    client_.set_connection_timeout(std::chrono::seconds(1));
    client_.set_read_timeout(std::chrono::hours(24));
    client_.set_tcp_nodelay(true);
#ifdef SO_NOSIGPIPE
    client_.set_socket_options([](auto socket) {
      const int enabled = 1;
      setsockopt(socket, SOL_SOCKET, SO_NOSIGPIPE, &enabled, sizeof enabled);
    });
#endif
    worker_ = std::async(std::launch::async, [this, &request] { Run(request); });
  }

  ~Transfer() {
    cancellation_.Cancel();
    // stop() has no effect before the worker has connected.
    do {
      client_.stop();
    } while (worker_.wait_for(std::chrono::milliseconds(10)) != std::future_status::ready);
  }

  /// Waits for more of the response and adds it to `seen`. Returns false on cancellation or at the deadline.
  bool Next(Clock::time_point deadline, Progress& seen) {
    const auto advanced = [&] { return unread_.status != seen.status || !unread_.bytes.empty() || unread_.finished; };
    if (!cancellation_.Wait(deadline, advanced)) return false;
    cancellation_.Update([&] {
      seen.status = unread_.status;
      seen.finished = unread_.finished;
      seen.error = unread_.error;
      seen.bytes += unread_.bytes;
      unread_.bytes.clear();
    });
    return true;
  }

 private:
  void Run(const HttpRequest& request) {
    BlockSigpipeOnThisThread();
    httplib::Request outgoing;
    outgoing.method = request.method;
    outgoing.path = request.path;
    outgoing.body = request.body;
    if (!request.body.empty()) outgoing.set_header("Content-Type", "application/json");
    outgoing.response_handler = [this](const httplib::Response& response) {
      cancellation_.Update([&] { unread_.status = response.status; });
      return true;
    };
    outgoing.content_receiver = [this](const char* data, std::size_t size, auto, auto) {
      cancellation_.Update([&] { unread_.bytes.append(data, size); });
      return cancellation_.Wait(Deadline(), [this] { return unread_.bytes.size() < kMaxMessageBytes; });
    };
    const auto result = client_.send(outgoing);
    cancellation_.Update([&] {
      if (result) unread_.status = result->status;
      unread_.error = result.error();
      unread_.finished = true;
    });
  }

  httplib::Client client_;
  Cancellation cancellation_;
  Progress unread_;
  std::future<void> worker_;
};

HttpResult Failure(StatusCode code, const std::string& message, bool sent = true) {
  return {.transport = {code, message}, .sent = sent, .status = 0, .body = ""};
}

/// Delivers and removes the complete lines in `bytes`. The first `searched` bytes hold no newline.
void TakeLines(std::string& bytes, std::size_t searched, const std::function<void(const std::string&)>& on_line) {
  std::size_t start = 0;
  for (auto end = bytes.find('\n', searched); end != std::string::npos && end - start <= kMaxMessageBytes;
       end = bytes.find('\n', start)) {
    if (end > start) on_line(bytes.substr(start, end - start));
    start = end + 1;
  }
  bytes.erase(0, start);
}

}  // namespace

HttpResult Exchange(const HttpRequest& request, const Cancellation& cancellation) try {
  const std::string server = std::format("the SDK server at {}:{}", request.host, request.port);
  if (cancellation.cancelled()) return Failure(CANCELLED, "the SDK is closed");
  Transfer transfer(request, cancellation);
  Progress seen;
  bool streaming = false;
  while (!seen.finished) {
    const auto searched = seen.bytes.size();
    if (!transfer.Next(streaming ? Deadline() : request.deadline, seen)) {
      if (cancellation.cancelled()) return Failure(CANCELLED, "the SDK is closed");
      return Failure(DEADLINE_EXCEEDED, server + " did not respond in time");
    }
    streaming = request.on_line && seen.status == 200;
    if (streaming) TakeLines(seen.bytes, searched, request.on_line);
    if (seen.bytes.size() > kMaxMessageBytes) return Failure(INTERNAL, server + " sent a message over 16 MiB");
  }
  if (seen.error == httplib::Error::Connection || seen.error == httplib::Error::ConnectionTimeout) {
    return Failure(UNAVAILABLE, "cannot connect to " + server, false);
  }
  if (seen.error != httplib::Error::Success) return Failure(UNAVAILABLE, "lost the connection to " + server);
  return {.transport = {}, .sent = true, .status = seen.status, .body = std::move(seen.bytes)};
} catch (const std::system_error& error) {
  return Failure(RESOURCE_EXHAUSTED, std::format("cannot start a thread: {}", error.what()), false);
}

}  // namespace agones::internal
