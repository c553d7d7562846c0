using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>The reminder queries meet the expectations of Orleans' providers.</summary>
public sealed class OrleansReminderTests : IAsyncLifetime
{
    private static readonly DateTime Start = new(2026, 10, 1, 12, 0, 0, DateTimeKind.Utc);

    private OrleansDatabase _database = null!;

    public async ValueTask InitializeAsync() => _database = await OrleansDatabase.OpenAsync();

    public ValueTask DisposeAsync() => _database is null ? ValueTask.CompletedTask : _database.DisposeAsync();

    [Fact]
    public async Task Reminder_is_inserted_with_version_0_and_then_incremented()
    {
        Assert.Equal(0, await UpsertAsync("chain/10", "poke", 5, 600_000_000));
        Assert.Equal(1, await UpsertAsync("chain/10", "poke", 6, 1_200_000_000));
        Assert.Equal(0, await UpsertAsync("chain/10", "other", 5, 600_000_000));
        Dictionary<string, object?> row = Assert.Single(await _database.QueryAsync(
            "ReadReminderRowKey", ("ServiceId", "s"), ("GrainId", "chain/10"), ("ReminderName", "poke")));
        Assert.Equal(["GrainId", "Period", "ReminderName", "StartTime", "Version"], row.Keys.Order(StringComparer.Ordinal));
        Assert.Equal(
            ("chain/10", "poke", Start, 1_200_000_000L, 1),
            (row["GrainId"], row["ReminderName"], (DateTime)row["StartTime"]!, row["Period"], row["Version"]));
        Assert.Equal(
            ["other", "poke"],
            (await _database.QueryAsync("ReadReminderRowsKey", ("ServiceId", "s"), ("GrainId", "chain/10")))
                .Select(r => (string)r["ReminderName"]!).Order(StringComparer.Ordinal));
        Assert.Empty(await _database.QueryAsync("ReadReminderRowsKey", ("ServiceId", "other"), ("GrainId", "chain/10")));
        Assert.Empty(await _database.QueryAsync(
            "ReadReminderRowKey", ("ServiceId", "s"), ("GrainId", "chain/10"), ("ReminderName", "none")));
    }

    [Fact]
    public async Task Ring_range_excludes_its_start_and_includes_its_end()
    {
        foreach (int hash in (int[])[int.MinValue, -5, 0, 5, int.MaxValue]) await UpsertAsync($"g{hash}", "r", hash, 600_000_000);
        Assert.Equal(["g0", "g5"], await RingAsync("ReadRangeRows1Key", -5, 5));
        Assert.Equal(["g-5", "g0", "g5"], await RingAsync("ReadRangeRows1Key", -6, 5));
        Assert.Equal([], await RingAsync("ReadRangeRows1Key", 5, 5));
        Assert.Equal([$"g{int.MinValue}", $"g{int.MaxValue}"], await RingAsync("ReadRangeRows2Key", 5, -6));
        Assert.Equal([$"g{int.MinValue}", "g-5", "g0", "g5", $"g{int.MaxValue}"], await RingAsync("ReadRangeRows2Key", 5, 5));
    }

    [Fact]
    public async Task Reminder_is_deleted_only_with_its_version()
    {
        await UpsertAsync("g", "r", 1, 600_000_000);
        await UpsertAsync("g", "r", 1, 600_000_000);
        Assert.Equal(0, await DeleteReminderAsync("g", "r", 0));
        Assert.Equal(1, await DeleteReminderAsync("g", "r", 1));
        Assert.Equal(0, await DeleteReminderAsync("g", "r", 1));
    }

    [Fact]
    public async Task Deleting_all_reminders_of_one_service_id_leaves_those_of_other_service_ids()
    {
        await UpsertAsync("g", "r", 1, 600_000_000);
        await UpsertAsync("g", "r", 1, 600_000_000, service: "other");
        await _database.QueryAsync("DeleteReminderRowsKey", ("ServiceId", "s"));
        Assert.Empty(await RingAsync("ReadRangeRows1Key", 0, 9));
        Assert.Single(await _database.QueryAsync("ReadReminderRowsKey", ("ServiceId", "other"), ("GrainId", "g")));
    }

    [Fact]
    public async Task Racing_upserts_of_one_reminder_are_all_applied()
    {
        object?[] versions = await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => UpsertAsync("g", "r", 1, 600_000_000)));
        Assert.Equal(Enumerable.Range(0, 12), versions.Select(v => (int)v!).Order());
    }

    private Task<object?> UpsertAsync(string grain, string name, int hash, long period, string service = "s") =>
        _database.ValueAsync(
            "UpsertReminderRowKey",
            ("ServiceId", service), ("GrainId", grain), ("ReminderName", name),
            ("StartTime", Start), ("Period", period), ("GrainHash", hash));

    private Task<object?> DeleteReminderAsync(string grain, string name, int version) => _database.ValueAsync(
        "DeleteReminderRowKey", ("ServiceId", "s"), ("GrainId", grain), ("ReminderName", name), ("Version", version));

    private async Task<IEnumerable<string>> RingAsync(string key, int begin, int end) =>
        (await _database.QueryAsync(key, ("ServiceId", "s"), ("BeginHash", begin), ("EndHash", end)))
            .Select(r => (string)r["GrainId"]!)
            .OrderBy(g => int.Parse(g[1..], System.Globalization.CultureInfo.InvariantCulture));
}
