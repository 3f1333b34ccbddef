// Runs the conformance harness's commands with the installed C++ SDK.
#include <agones/sdk.h>

#include <iostream>
#include <mutex>
#include <nlohmann/json.hpp>

using agones::Alpha;
using agones::Beta;
using agones::dev::sdk::GameServer;
using Json = nlohmann::json;

static void Print(const Json& line) {
  static std::mutex mutex;
  const std::scoped_lock lock(mutex);
  std::cout << line.dump(-1, ' ', false, Json::error_handler_t::replace) << std::endl;
}

static Json ToJson(const GameServer& game_server) {
  const auto& meta = game_server.object_meta();
  const auto& health = game_server.spec().health();
  const auto& status = game_server.status();
  Json json;
  json["object_meta"] = {{"name", meta.name()},
                         {"namespace", meta.namespace_()},
                         {"uid", meta.uid()},
                         {"resource_version", meta.resource_version()},
                         {"generation", meta.generation()},
                         {"creation_timestamp", meta.creation_timestamp()},
                         {"deletion_timestamp", meta.deletion_timestamp()},
                         {"annotations", meta.annotations()},
                         {"labels", meta.labels()}};
  json["spec"]["health"] = {{"disabled", health.disabled()},
                            {"period_seconds", health.period_seconds()},
                            {"failure_threshold", health.failure_threshold()},
                            {"initial_delay_seconds", health.initial_delay_seconds()}};
  Json& out = json["status"] = {{"state", status.state()}, {"address", status.address()}};
  for (const auto& address : status.addresses()) {
    out["addresses"].push_back({{"type", address.type()}, {"address", address.address()}});
  }
  for (int i = 0; i < status.ports_size(); i++) {
    out["ports"].push_back({{"name", status.ports(i).name()}, {"port", status.ports(i).port()}});
  }
  if (status.has_players()) {
    const auto& players = status.players();
    out["players"] = {{"count", players.count()}, {"capacity", players.capacity()}, {"ids", players.ids()}};
  }
  for (const auto& [key, counter] : status.counters()) {
    out["counters"][key] = {{"count", counter.count()}, {"capacity", counter.capacity()}};
  }
  for (const auto& [key, list] : status.lists()) {
    out["lists"][key] = {{"capacity", list.capacity()}, {"values", list.values()}};
  }
  return json;
}

static Json Reply(const grpc::Status& status = {}, const Json& value = nullptr) {
  if (status.error_code() == grpc::StatusCode::OK) return {{"ok", value}};
  return {{"error", {{"code", status.error_code()}, {"message", status.error_message()}}}};
}

template <typename T>
static Json Get(const auto&... call) {
  T value{};
  const auto status = std::invoke(call..., &value);
  return Reply(status, value);
}

class Driver {
 public:
  Json Run(const std::string& command, const std::string& a, const std::string& b) {
    using Strings = std::vector<std::string>;
    if (command == "connect") return Connect(std::stoll(a), std::stoll(b));
    if (command == "ready") return Reply(sdk_->Ready());
    if (command == "allocate") return Reply(sdk_->Allocate());
    if (command == "shutdown") return Reply(sdk_->Shutdown());
    if (command == "reserve") return Reply(sdk_->Reserve(std::chrono::seconds(std::stoll(a))));
    if (command == "label") return Reply(sdk_->SetLabel(a, b));
    if (command == "annotation") return Reply(sdk_->SetAnnotation(a, b));

    const Beta beta = sdk_->Beta();
    if (command == "count") return Get<std::int64_t>(&Beta::GetCounterCount, beta, a);
    if (command == "capacity") return Get<std::int64_t>(&Beta::GetCounterCapacity, beta, a);
    if (command == "increment") return Reply(beta.IncrementCounter(a, std::stoll(b)));
    if (command == "decrement") return Reply(beta.DecrementCounter(a, std::stoll(b)));
    if (command == "set-count") return Reply(beta.SetCounterCount(a, std::stoll(b)));
    if (command == "set-capacity") return Reply(beta.SetCounterCapacity(a, std::stoll(b)));
    if (command == "values") return Get<Strings>(&Beta::GetListValues, beta, a);
    if (command == "length") return Get<std::size_t>(&Beta::GetListLength, beta, a);
    if (command == "contains") return Get<bool>(&Beta::ListContains, beta, a, b);
    if (command == "append") return Reply(beta.AppendListValue(a, b));
    if (command == "delete") return Reply(beta.DeleteListValue(a, b));
    if (command == "list-capacity") return Get<std::int64_t>(&Beta::GetListCapacity, beta, a);
    if (command == "set-list-capacity") return Reply(beta.SetListCapacity(a, std::stoll(b)));

    const Alpha alpha = sdk_->Alpha();
    if (command == "player-connect") return Get<bool>(&Alpha::PlayerConnect, alpha, a);
    if (command == "player-disconnect") return Get<bool>(&Alpha::PlayerDisconnect, alpha, a);
    if (command == "player-connected") return Get<bool>(&Alpha::IsPlayerConnected, alpha, a);
    if (command == "players") return Get<Strings>(&Alpha::GetConnectedPlayers, alpha);
    if (command == "player-count") return Get<std::int64_t>(&Alpha::GetPlayerCount, alpha);
    if (command == "player-capacity") return Get<std::int64_t>(&Alpha::GetPlayerCapacity, alpha);
    if (command == "set-player-capacity") return Reply(alpha.SetPlayerCapacity(std::stoll(a)));

    if (command == "gameserver") {
      GameServer game_server;
      const auto status = sdk_->GameServer(&game_server);
      return Reply(status, ToJson(game_server));
    }
    if (command == "health") {
      sdk_->Health();
    } else if (command == "watch") {
      watches_[a] = sdk_->Subscribe([a](const GameServer& game_server) {
        Print({{"watch", a}, {"gameserver", ToJson(game_server)}});
        if (a == "throwing") throw std::runtime_error("thrown by the test");
      });
    } else if (command == "unwatch") {
      watches_.erase(a);
    } else {
      throw std::invalid_argument("unknown command " + command);
    }
    return Reply();
  }

 private:
  Json Connect(std::int64_t connect_ms, std::int64_t call_ms) {
    static thread_local agones::Status last_error;
    sdk_ = std::make_unique<agones::SDK>(agones::Options{std::chrono::milliseconds(connect_ms),
                                                         std::chrono::milliseconds(call_ms),
                                                         [](const agones::Status& error) { last_error = error; }});
    return sdk_->Connect() ? Reply() : Reply(last_error);
  }

  std::unique_ptr<agones::SDK> sdk_;
  std::map<std::string, agones::Subscription> watches_;
};

int main() {
  Driver driver;
  for (std::string line; std::getline(std::cin, line);) {
    auto words = Json::parse(line).get<std::vector<std::string>>();
    words.resize(3);
    Print(driver.Run(words[0], words[1], words[2]));
  }
}
