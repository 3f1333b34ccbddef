#include "json.h"

#include <charconv>
#include <concepts>
#include <format>
#include <nlohmann/json.hpp>
#include <stdexcept>

namespace agones::internal {

using Json = nlohmann::json;

/// Copies JSON into the model. Throws if a value has the wrong type.
struct Decoder {
  /// Returns false if the field is absent or null, which in protobuf JSON means the default value.
  static bool Field(const Json& json, const char* name, auto& out) {
    const auto& object = json.get_ref<const Json::object_t&>();
    const auto found = object.find(name);
    if (found == object.end() || found->second.is_null()) return false;
    try {
      Read(found->second, out);
    } catch (const std::exception& error) {
      throw std::invalid_argument(std::format("{}: {}", name, error.what()));
    }
    return true;
  }

  static void Read(const Json& json, bool& out) { json.get_to(out); }
  static void Read(const Json& json, std::string& out) { json.get_to(out); }

  static void Read(const Json& json, std::integral auto& out) {
    const std::string text = json.is_string() ? json.get<std::string>() : json.dump();
    const char* end = text.data() + text.size();
    const auto result = std::from_chars(text.data(), end, out);
    if (result.ec != std::errc() || result.ptr != end) throw std::invalid_argument("expected an integer, got " + text);
  }

  template <typename T>
  static void Read(const Json& json, std::vector<T>& out) {
    for (const auto& item : json.get_ref<const Json::array_t&>()) Read(item, out.emplace_back());
  }

  template <typename T>
  static void Read(const Json& json, std::map<std::string, T>& out) {
    for (const auto& [key, value] : json.get_ref<const Json::object_t&>()) Read(value, out[key]);
  }

  static void Read(const Json& json, dev::sdk::GameServer_ObjectMeta& out) {
    Field(json, "name", out.name_);
    Field(json, "namespace", out.namespace_name_);
    Field(json, "uid", out.uid_);
    Field(json, "resource_version", out.resource_version_);
    Field(json, "generation", out.generation_);
    Field(json, "creation_timestamp", out.creation_timestamp_);
    Field(json, "deletion_timestamp", out.deletion_timestamp_);
    Field(json, "annotations", out.annotations_);
    Field(json, "labels", out.labels_);
  }

  static void Read(const Json& json, dev::sdk::GameServer_Spec_Health& out) {
    Field(json, "disabled", out.disabled_);
    Field(json, "period_seconds", out.period_seconds_);
    Field(json, "failure_threshold", out.failure_threshold_);
    Field(json, "initial_delay_seconds", out.initial_delay_seconds_);
  }

  static void Read(const Json& json, dev::sdk::GameServer_Spec& out) {
    out.has_health_ = Field(json, "health", out.health_);
  }

  static void Read(const Json& json, dev::sdk::GameServer_Status_Address& out) {
    Field(json, "type", out.type_);
    Field(json, "address", out.address_);
  }

  static void Read(const Json& json, dev::sdk::GameServer_Status_Port& out) {
    Field(json, "name", out.name_);
    Field(json, "port", out.port_);
  }

  static void Read(const Json& json, dev::sdk::GameServer_Status_PlayerStatus& out) {
    Field(json, "count", out.count_);
    Field(json, "capacity", out.capacity_);
    Field(json, "ids", out.ids_);
  }

  static void Read(const Json& json, dev::sdk::GameServer_Status_CounterStatus& out) {
    Field(json, "count", out.count_);
    Field(json, "capacity", out.capacity_);
  }

  static void Read(const Json& json, dev::sdk::GameServer_Status_ListStatus& out) {
    Field(json, "capacity", out.capacity_);
    Field(json, "values", out.values_);
  }

  static void Read(const Json& json, dev::sdk::GameServer_Status& out) {
    Field(json, "state", out.state_);
    Field(json, "address", out.address_);
    Field(json, "addresses", out.addresses_);
    Field(json, "ports", out.ports_);
    out.has_players_ = Field(json, "players", out.players_);
    Field(json, "counters", out.counters_);
    Field(json, "lists", out.lists_);
  }

  static void Read(const Json& json, dev::sdk::GameServer& out) {
    out.has_object_meta_ = Field(json, "object_meta", out.object_meta_);
    out.has_spec_ = Field(json, "spec", out.spec_);
    out.has_status_ = Field(json, "status", out.status_);
  }

  static void Read(const Json& json, Response& out) {
    Field(json, "count", out.count);
    Field(json, "capacity", out.capacity);
    Field(json, "bool", out.flag);
    Field(json, "values", out.values);
    Field(json, "list", out.values);
    Read(json, out.game_server);
  }

  static void Read(const Json& json, Status& out) {
    int code = 0;
    std::string message;
    Field(json, "code", code);
    Field(json, "message", message);
    out = Status(code > OK && code <= UNAUTHENTICATED ? static_cast<StatusCode>(code) : UNKNOWN, message);
  }
};

namespace {

constexpr int kMaxDepth = 64;

Status Parse(const std::string& text, std::invocable<const Json&> auto read) {
  try {
    return read(Json::parse(text, [](int depth, Json::parse_event_t, const Json&) {
      if (depth > kMaxDepth) throw std::invalid_argument(std::format("nested more than {} levels deep", kMaxDepth));
      return true;
    }));
  } catch (const std::exception& error) {
    return {INTERNAL, std::format("malformed response from the SDK server: {}", error.what())};
  }
}

}  // namespace

Status EncodeBody(const Fields& fields, std::string& body) {
  try {
    body = Json(fields).dump();
    return {};
  } catch (const Json::type_error& error) {
    return {INVALID_ARGUMENT, std::format("strings must be UTF-8: {}", error.what())};
  }
}

Status DecodeResponse(const std::string& body, Response& response) {
  return Parse(body, [&](const Json& json) {
    Decoder::Read(json, response);
    return Status();
  });
}

Status DecodeError(int http_status, const std::string& body) {
  Status error;
  Parse(body, [&](const Json& json) {
    if (!Decoder::Field(json, "error", error) && json.contains("code")) Decoder::Read(json, error);
    return Status();
  });
  if (!error.ok()) return error;
  const StatusCode code = http_status == 503 ? UNAVAILABLE : http_status == 429 ? RESOURCE_EXHAUSTED : UNKNOWN;
  return {code, std::format("the SDK server returned HTTP {}", http_status)};
}

Status DecodeWatchLine(const std::string& line, dev::sdk::GameServer& game_server) {
  return Parse(line, [&](const Json& json) {
    Status error;
    if (Decoder::Field(json, "error", error) || Decoder::Field(json, "result", game_server)) return error;
    throw std::invalid_argument("a watch line must have a result or an error");
  });
}

}  // namespace agones::internal
