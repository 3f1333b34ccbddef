#pragma once

#include <string>
#include <utility>

namespace agones {

/// The gRPC status codes, which the REST protocol also uses.
enum StatusCode {
  OK = 0,
  CANCELLED = 1,
  UNKNOWN = 2,
  INVALID_ARGUMENT = 3,
  DEADLINE_EXCEEDED = 4,
  NOT_FOUND = 5,
  ALREADY_EXISTS = 6,
  PERMISSION_DENIED = 7,
  RESOURCE_EXHAUSTED = 8,
  FAILED_PRECONDITION = 9,
  ABORTED = 10,
  OUT_OF_RANGE = 11,
  UNIMPLEMENTED = 12,
  INTERNAL = 13,
  UNAVAILABLE = 14,
  DATA_LOSS = 15,
  UNAUTHENTICATED = 16,
};

/// The outcome of a call. A default-constructed Status is a success.
class Status {
 public:
  Status() = default;
  Status(StatusCode code, std::string message) : code_(code), message_(std::move(message)) {}

  bool ok() const { return code_ == StatusCode::OK; }
  StatusCode error_code() const { return code_; }
  /// Returns a copy, as gRPC does, so that the message can outlive a temporary Status.
  std::string error_message() const { return std::string(message_); }

 private:
  StatusCode code_ = StatusCode::OK;
  std::string message_;
};

}  // namespace agones

// Games written for Agones spell out grpc::Status. Define AGONES_NO_GRPC_ALIASES if the game uses gRPC itself.
#ifndef AGONES_NO_GRPC_ALIASES
namespace grpc {
using Status = agones::Status;
using StatusCode = agones::StatusCode;
}  // namespace grpc
#endif
