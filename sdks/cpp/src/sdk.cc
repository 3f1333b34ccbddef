#include "agones/sdk.h"

#include <algorithm>
#include <format>

#include "client.h"
#include "health_pinger.h"

namespace agones {
namespace {

using internal::Client;
using internal::Response;

std::string PercentEncode(const std::string& text) {
  std::string encoded;
  for (const unsigned char c : text) {
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_' ||
        c == '.') {
      encoded += static_cast<char>(c);
    } else {
      encoded += std::format("%{:02X}", c);
    }
  }
  return encoded;
}

std::string CounterPath(const std::string& key) { return "/v1beta1/counters/" + PercentEncode(key); }
std::string ListPath(const std::string& key) { return "/v1beta1/lists/" + PercentEncode(key); }

/// Makes a call and stores the part of the response that `select` picks.
Status Fetch(const Client& client, const std::string& path, auto select, auto* out, const char* method = "GET",
             const internal::Fields& fields = {}) {
  Response response;
  const Status status = client.Call(method, path, fields, &response);
  if (status.ok() && out != nullptr) *out = std::invoke(select, std::move(response));
  return status;
}

auto Contains(const std::string& value) {
  return [value](const Response& list) { return std::ranges::contains(list.values, value); };
}

Status AddToCounter(const Client& client, const std::string& key, std::int64_t amount, int sign) {
  if (amount < 0) return {INVALID_ARGUMENT, std::format("amount must not be negative, got {}", amount)};
  return client.Call("PATCH", CounterPath(key), {{"countDiff", std::to_string(sign * amount)}});
}

}  // namespace

Subscription::~Subscription() { Unsubscribe(); }

Subscription& Subscription::operator=(Subscription&& other) noexcept {
  if (this == &other) return *this;
  Unsubscribe();
  cancel_ = std::move(other.cancel_);
  thread_ = std::move(other.thread_);
  return *this;
}

void Subscription::Unsubscribe() {
  if (!thread_.joinable()) return;
  cancel_();
  if (thread_.get_id() == std::this_thread::get_id()) {
    thread_.detach();
  } else {
    thread_.join();
  }
}

SDK::SDK() : SDK(Options()) {}

SDK::SDK(Options options)
    : client_(std::make_shared<Client>(std::move(options))),
      health_(std::make_unique<internal::HealthPinger>(*client_)) {}

SDK::~SDK() { Close(); }

bool SDK::Connect() {
  const Status status = client_->Connect();
  client_->Report(status);
  return status.ok();
}

void SDK::Close() { client_->lifetime.Cancel(); }

Status SDK::Ready() { return client_->Call("POST", "/ready"); }

Status SDK::Allocate() { return client_->Call("POST", "/allocate"); }

Status SDK::Reserve(std::chrono::seconds seconds) {
  return client_->Call("POST", "/reserve", {{"seconds", std::to_string(seconds.count())}});
}

Status SDK::Shutdown() {
  const Status status = client_->Call("POST", "/shutdown");
  if (status.ok()) client_->shut_down = true;
  return status;
}

bool SDK::Health() { return health_->Ping(); }

Status SDK::SetLabel(const std::string& key, const std::string& value) {
  return client_->Call("PUT", "/metadata/label", {{"key", key}, {"value", value}});
}

Status SDK::SetAnnotation(const std::string& key, const std::string& value) {
  return client_->Call("PUT", "/metadata/annotation", {{"key", key}, {"value", value}});
}

Status SDK::GameServer(dev::sdk::GameServer* response) {
  return Fetch(*client_, "/gameserver", &Response::game_server, response);
}

Status SDK::WatchGameServer(const GameServerCallback& callback) {
  // Another thread may destroy the SDK to end the watch.
  const auto client = client_;
  return client->Watch(callback, client->lifetime);
}

Subscription SDK::Subscribe(GameServerCallback callback) {
  const auto cancellation = std::make_shared<internal::Cancellation>(&client_->lifetime);
  Subscription subscription;
  subscription.cancel_ = [client = client_, cancellation] { cancellation->Cancel(); };
  subscription.thread_ = std::thread([client = client_, cancellation, callback = std::move(callback)] {
    client->Report(client->Watch(callback, *cancellation));
  });
  return subscription;
}

agones::Alpha SDK::Alpha() const { return agones::Alpha(client_); }

agones::Beta SDK::Beta() const { return agones::Beta(client_); }

Status Alpha::PlayerConnect(const std::string& id, bool* added) const {
  return Fetch(*client_, "/alpha/player/connect", &Response::flag, added, "POST", {{"playerID", id}});
}

Status Alpha::PlayerDisconnect(const std::string& id, bool* removed) const {
  return Fetch(*client_, "/alpha/player/disconnect", &Response::flag, removed, "POST", {{"playerID", id}});
}

Status Alpha::IsPlayerConnected(const std::string& id, bool* connected) const {
  // These IDs cannot be a path segment, even when percent-encoded.
  if (id.contains('/') || id.find_first_not_of('.') == std::string::npos) {
    return Fetch(*client_, "/alpha/player/connected", Contains(id), connected);
  }
  return Fetch(*client_, "/alpha/player/connected/" + PercentEncode(id), &Response::flag, connected);
}

Status Alpha::GetConnectedPlayers(std::vector<std::string>* ids) const {
  return Fetch(*client_, "/alpha/player/connected", &Response::values, ids);
}

Status Alpha::GetPlayerCount(std::int64_t* count) const {
  return Fetch(*client_, "/alpha/player/count", &Response::count, count);
}

Status Alpha::GetPlayerCapacity(std::int64_t* capacity) const {
  return Fetch(*client_, "/alpha/player/capacity", &Response::count, capacity);
}

Status Alpha::SetPlayerCapacity(std::int64_t capacity) const {
  return client_->Call("PUT", "/alpha/player/capacity", {{"count", std::to_string(capacity)}});
}

Status Beta::GetCounterCount(const std::string& key, std::int64_t* count) const {
  return Fetch(*client_, CounterPath(key), &Response::count, count);
}

Status Beta::GetCounterCapacity(const std::string& key, std::int64_t* capacity) const {
  return Fetch(*client_, CounterPath(key), &Response::capacity, capacity);
}

Status Beta::IncrementCounter(const std::string& key, std::int64_t amount) const {
  return AddToCounter(*client_, key, amount, 1);
}

Status Beta::DecrementCounter(const std::string& key, std::int64_t amount) const {
  return AddToCounter(*client_, key, amount, -1);
}

Status Beta::SetCounterCount(const std::string& key, std::int64_t count) const {
  return client_->Call("PATCH", CounterPath(key), {{"count", std::to_string(count)}});
}

Status Beta::SetCounterCapacity(const std::string& key, std::int64_t capacity) const {
  return client_->Call("PATCH", CounterPath(key), {{"capacity", std::to_string(capacity)}});
}

Status Beta::GetListValues(const std::string& key, std::vector<std::string>* values) const {
  return Fetch(*client_, ListPath(key), &Response::values, values);
}

Status Beta::GetListLength(const std::string& key, std::size_t* length) const {
  const auto size = [](const Response& list) { return list.values.size(); };
  return Fetch(*client_, ListPath(key), size, length);
}

Status Beta::GetListCapacity(const std::string& key, std::int64_t* capacity) const {
  return Fetch(*client_, ListPath(key), &Response::capacity, capacity);
}

Status Beta::ListContains(const std::string& key, const std::string& value, bool* contains) const {
  return Fetch(*client_, ListPath(key), Contains(value), contains);
}

Status Beta::SetListCapacity(const std::string& key, std::int64_t capacity) const {
  return client_->Call("PATCH", ListPath(key), {{"capacity", std::to_string(capacity)}});
}

Status Beta::AppendListValue(const std::string& key, const std::string& value) const {
  return client_->Call("POST", ListPath(key) + ":addValue", {{"value", value}});
}

Status Beta::DeleteListValue(const std::string& key, const std::string& value) const {
  return client_->Call("POST", ListPath(key) + ":removeValue", {{"value", value}});
}

}  // namespace agones
