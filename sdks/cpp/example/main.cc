// A UDP echo game for POSIX systems. It replies "ACK: TEXT" to each datagram and shuts down on "EXIT".
#include <agones/sdk.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <cstdio>
#include <cstdlib>
#include <format>
#include <print>

static int Listen() {
  // Any client can stop this game, so outside a Pod it listens only on loopback. "::" includes IPv4.
  const char* default_host = std::getenv("KUBERNETES_SERVICE_HOST") != nullptr ? "::" : "127.0.0.1";
  const char* host = std::getenv("LISTEN_ADDRESS");
  const char* port = std::getenv("PORT");
  addrinfo hints{};
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* address = nullptr;
  if (const int error = getaddrinfo(host ? host : default_host, port ? port : "7654", &hints, &address)) {
    std::println(stderr, "Cannot listen: {}", gai_strerror(error));
    std::exit(1);
  }
  const int listener = socket(address->ai_family, SOCK_DGRAM, 0);
  if (bind(listener, address->ai_addr, address->ai_addrlen) != 0) {
    std::perror("Cannot listen");
    std::exit(1);
  }
  freeaddrinfo(address);
  return listener;
}

/// Replies to one datagram and returns its text, or an empty string if none arrives within 100 ms.
static std::string Echo(int listener) {
  pollfd readable{.fd = listener, .events = POLLIN, .revents = 0};
  if (poll(&readable, 1, 100) <= 0) return "";
  char buffer[1024];
  sockaddr_storage player{};
  socklen_t size = sizeof player;
  const auto received = recvfrom(listener, buffer, sizeof buffer, 0, reinterpret_cast<sockaddr*>(&player), &size);
  if (received < 0) return "";
  std::string text(buffer, received);
  text.erase(text.find_last_not_of("\r\n") + 1);
  const std::string reply = std::format("ACK: {}\n", text);
  sendto(listener, reply.data(), reply.size(), 0, reinterpret_cast<sockaddr*>(&player), size);
  return text;
}

static bool Succeeded(const agones::Status& status) {
  if (!status.ok()) std::println(stderr, "{}", status.error_message());
  return status.ok();
}

int main() {
  const int listener = Listen();
  agones::SDK sdk;
  if (!sdk.Connect()) return 1;
  const auto watch = sdk.Subscribe([](const agones::dev::sdk::GameServer& game_server) {
    std::println("State: {}", game_server.status().state());
    std::fflush(stdout);
  });
  if (!Succeeded(sdk.Ready())) return 1;

  // Ping from the game loop, so that a hung game becomes unhealthy.
  auto next_ping = std::chrono::steady_clock::now();
  while (Echo(listener) != "EXIT") {
    const auto now = std::chrono::steady_clock::now();
    if (now < next_ping) continue;
    sdk.Health();
    next_ping = now + std::chrono::seconds(1);
  }
  return Succeeded(sdk.Shutdown()) ? 0 : 1;
}
