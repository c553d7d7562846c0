using OpSync.Storage.GrainStorage;
using OpSync.StorageCrashHost;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.GrainStorage;

public sealed class SqliteReminderTableTests
{
    private static readonly GrainId Chain = GrainId.Create("chain", "10"), s_range = GrainId.Create("range", "10/a/b");
    private static readonly DateTime Start = new(2026, 10, 1, 12, 0, 0, 5, DateTimeKind.Utc);

    [Fact]
    public async Task Reminders_survive_a_restart_and_can_be_deleted()
    {
        using TempDirectory temp = new();
        await using (DataDirectory directory = DataDirectory.OpenWriter(temp.Path, TestChain.Identity))
        {
            StateReminderTable table = new(directory.State);
            await table.UpsertRow(Poke(Chain, minutes: 9));
            await table.UpsertRow(Poke(Chain, minutes: 1));
            await table.UpsertRow(Poke(s_range, minutes: 2));
        }
        await using (DataDirectory directory = DataDirectory.OpenWriter(temp.Path, TestChain.Identity))
        {
            StateReminderTable table = new(directory.State);
            Assert.Equal([(Chain, Start, 1), (s_range, Start, 2)], Facts(await table.ReadRows(0, 0)));
            Assert.Equal([(s_range, Start, 2)], Facts(await table.ReadRows(s_range)));

            ReminderEntry poke = (await table.ReadRow(Chain, "poke"))!;
            await table.UpsertRow(Poke(Chain, minutes: 3));
            Assert.False(await table.RemoveRow(Chain, "poke", poke.ETag!));   // stale ETag
            Assert.True(await table.RemoveRow(Chain, "poke", (await table.ReadRow(Chain, "poke"))!.ETag!));
            Assert.False(await table.RemoveRow(Chain, "absent", ""));
            Assert.Equal([(s_range, Start, 2)], Facts(await table.ReadRows(0, 0)));
        }
    }

    [Fact]
    public async Task Each_reminder_belongs_to_exactly_one_ring_range()
    {
        using TempDirectory temp = new();
        await using DataDirectory directory = DataDirectory.OpenWriter(temp.Path, TestChain.Identity);
        StateReminderTable table = new(directory.State);
        GrainId[] grains = [.. Enumerable.Range(0, 50).Select(n => GrainId.Create("chain", $"{n}"))];
        foreach (GrainId grain in grains) await table.UpsertRow(Poke(grain, minutes: 1));

        uint edge = grains[7].GetUniformHashCode();
        IList<ReminderEntry> below = (await table.ReadRows(0, edge)).Reminders, above = (await table.ReadRows(edge, 0)).Reminders;

        Assert.Contains(below, r => r.GrainId == grains[7]);
        Assert.Equal(grains.ToHashSet(), below.Concat(above).Select(r => r.GrainId).ToHashSet());
        Assert.Equal(grains.Length, below.Count + above.Count);
    }

    private static ReminderEntry Poke(GrainId grain, int minutes) =>
        new() { GrainId = grain, ReminderName = "poke", StartAt = Start, Period = TimeSpan.FromMinutes(minutes) };

    private static (GrainId, DateTime, int)[] Facts(ReminderTableData data) =>
        [.. data.Reminders.Select(r => (r.GrainId, r.StartAt, r.Period.Minutes))];
}
