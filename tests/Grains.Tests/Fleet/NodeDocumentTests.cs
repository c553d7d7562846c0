using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Modules.Fleet;
using OpSync.Modules.Fleet.Nodes;
using Xunit;

namespace OpSync.Grains.Tests.Fleet;

/// <summary>Compatibility of the state of an undriven node with older silos, in both directions.</summary>
public sealed class NodeDocumentTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void Older_silo_reads_an_undriven_node_as_paused(bool hasSupernode, bool isPausedWithAll)
    {
        NodeDocument document = new()
        {
            ChainId = 10,
            HasSupernode = hasSupernode,
            PausedWithAll = isPausedWithAll ? new NodePause(Now, Now.AddHours(1), "why") : null,
        };

        JsonObject json = JsonSerializer.SerializeToNode(document, FleetDocumentJson.Default.NodeDocument)!.AsObject();
        NodeDocument read = json.Deserialize(FleetDocumentJson.Default.NodeDocument)!;

        Assert.Equal(hasSupernode || isPausedWithAll, (bool)json["IsPaused"]!);
        Assert.Equal(isPausedWithAll ? Now.AddHours(1) : null, (DateTimeOffset?)json["PausedUntil"]);
        Assert.Equal((false, isPausedWithAll, hasSupernode), (read.Individual!.IsPaused, read.Pause.IsPaused, read.HasSupernode));
    }

    [Fact]
    public void Pause_written_by_an_older_version_is_read_as_a_per_node_pause()
    {
        NodeDocument read = JsonSerializer.Deserialize(
            """{"ChainId":10,"IsPaused":true,"PausedAt":"2026-12-01T00:00:00+00:00","PausedFor":"why"}""",
            FleetDocumentJson.Default.NodeDocument)!;
        Assert.Equal(new IndividualPause(true, Now, null, "why"), read.Individual);
    }
}
