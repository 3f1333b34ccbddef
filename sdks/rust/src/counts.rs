//! Counters and lists.

use hyper::Method;
use serde_json::json;

use crate::errors::{Error, Result};
use crate::transport::encode_segment;
use crate::{CounterStatus, ListStatus, Sdk};

/// Counters and lists. Each key must be declared in the GameServer's spec.
impl Sdk {
    pub async fn get_counter_count(&self, key: &str) -> Result<i64> {
        Ok(self
            .transport
            .get::<CounterStatus>(&counter_path(key))
            .await?
            .count)
    }

    /// Fails if the count would exceed the capacity.
    pub async fn increment_counter(&self, key: &str, amount: i64) -> Result<()> {
        self.patch(counter_path(key), "countDiff", non_negative(amount)?)
            .await
    }

    /// Fails if the count would fall below zero.
    pub async fn decrement_counter(&self, key: &str, amount: i64) -> Result<()> {
        self.patch(counter_path(key), "countDiff", -non_negative(amount)?)
            .await
    }

    pub async fn set_counter_count(&self, key: &str, amount: i64) -> Result<()> {
        self.patch(counter_path(key), "count", amount).await
    }

    pub async fn get_counter_capacity(&self, key: &str) -> Result<i64> {
        let counter: CounterStatus = self.transport.get(&counter_path(key)).await?;
        Ok(counter.capacity)
    }

    pub async fn set_counter_capacity(&self, key: &str, amount: i64) -> Result<()> {
        self.patch(counter_path(key), "capacity", amount).await
    }

    pub async fn get_list_capacity(&self, key: &str) -> Result<i64> {
        Ok(self
            .transport
            .get::<ListStatus>(&list_path(key))
            .await?
            .capacity)
    }

    /// Drops the values beyond the new capacity.
    pub async fn set_list_capacity(&self, key: &str, amount: i64) -> Result<()> {
        self.patch(list_path(key), "capacity", amount).await
    }

    pub async fn list_contains(&self, key: &str, value: &str) -> Result<bool> {
        Ok(self.get_list_values(key).await?.iter().any(|v| v == value))
    }

    pub async fn get_list_length(&self, key: &str) -> Result<usize> {
        Ok(self.get_list_values(key).await?.len())
    }

    pub async fn get_list_values(&self, key: &str) -> Result<Vec<String>> {
        Ok(self
            .transport
            .get::<ListStatus>(&list_path(key))
            .await?
            .values)
    }

    /// Fails if the list is full or already contains the value.
    /// For a value whose seat an allocation holds, it succeeds and confirms the seat.
    pub async fn append_list_value(&self, key: &str, value: &str) -> Result<()> {
        let path = list_path(key) + ":addValue";
        self.transport
            .send(Method::POST, &path, json!({ "value": value }))
            .await
    }

    /// Fails if the list does not contain the value.
    pub async fn delete_list_value(&self, key: &str, value: &str) -> Result<()> {
        let path = list_path(key) + ":removeValue";
        self.transport
            .send(Method::POST, &path, json!({ "value": value }))
            .await
    }

    async fn patch(&self, path: String, field: &str, amount: i64) -> Result<()> {
        let body = json!({ field: amount.to_string() });
        self.transport.send(Method::PATCH, &path, body).await
    }
}

// Older SDK servers have only the beta routes.
fn counter_path(key: &str) -> String {
    format!("/v1beta1/counters/{}", encode_segment(key))
}

fn list_path(key: &str) -> String {
    format!("/v1beta1/lists/{}", encode_segment(key))
}

fn non_negative(amount: i64) -> Result<i64> {
    if amount < 0 {
        let message = format!("amount must not be negative, got {amount}");
        return Err(Error::InvalidArgument(message));
    }
    Ok(amount)
}
