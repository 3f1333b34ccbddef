#pragma once

#include <atomic>
#include <chrono>
#include <concepts>
#include <condition_variable>
#include <memory>
#include <mutex>

namespace agones::internal {

using Clock = std::chrono::steady_clock;

/// A flag that interrupts waits. Cancelling a parent also cancels its children, which must not outlive it.
class Cancellation {
 public:
  Cancellation() : monitor_(std::make_shared<Monitor>()) {}
  explicit Cancellation(const Cancellation* parent) : monitor_(parent->monitor_), parent_(parent) {}

  bool cancelled() const { return cancelled_ || (parent_ != nullptr && parent_->cancelled()); }

  void Cancel() {
    Update([this] { cancelled_ = true; });
  }

  /// Changes state that a Wait() predicate reads, and wakes the waiting threads.
  void Update(std::invocable auto change) const {
    const std::scoped_lock lock(monitor_->mutex);
    change();
    monitor_->changed.notify_all();
  }

  /// Waits until `ready` returns true. Returns false on cancellation or at the deadline.
  bool Wait(Clock::time_point deadline, std::predicate auto ready) const {
    std::unique_lock lock(monitor_->mutex);
    return monitor_->changed.wait_until(lock, deadline, [&] { return cancelled() || ready(); }) && !cancelled();
  }

 private:
  struct Monitor {
    std::mutex mutex;
    std::condition_variable changed;
  };

  std::shared_ptr<Monitor> monitor_;
  const Cancellation* parent_ = nullptr;
  std::atomic<bool> cancelled_ = false;
};

/// Returns the time `timeout` from now. It is capped at ten years, because longer waits can overflow the clock.
inline Clock::time_point Deadline(std::chrono::milliseconds timeout = (std::chrono::milliseconds::max)()) {
  constexpr std::chrono::milliseconds kMaxTimeout = std::chrono::years(10);
  return Clock::now() + (timeout < kMaxTimeout ? timeout : kMaxTimeout);
}

}  // namespace agones::internal
