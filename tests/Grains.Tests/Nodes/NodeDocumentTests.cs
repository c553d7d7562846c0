using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Grains.Nodes;
using Xunit;

namespace OpSync.Grains.Tests.Nodes;

/// <summary>What silos of a former version make of a node that nobody may drive, and the other way round.</summary>
public sealed class NodeDocumentTests
{
    private static readonly DateTimeOffset s_now = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void Former_silo_takes_a_node_that_is_left_alone_for_paused(bool hasSupernode, bool isPausedWithAll)
    {
        NodeDocument document = new()
        {
            ChainId = 10,
            HasSupernode = hasSupernode,
            PausedWithAll = isPausedWithAll ? new NodePause(s_now, s_now.AddHours(1), "why") : null,
        };

        JsonObject json = JsonSerializer.SerializeToNode(document, StateJson.Default.NodeDocument)!.AsObject();
        NodeDocument read = json.Deserialize(StateJson.Default.NodeDocument)!;

        Assert.Equal(hasSupernode || isPausedWithAll, (bool)json["IsPaused"]!);
        Assert.Equal(isPausedWithAll ? s_now.AddHours(1) : null, (DateTimeOffset?)json["PausedUntil"]);
        Assert.Equal((false, isPausedWithAll, hasSupernode), (read.IsPaused, read.IsHalted, read.HasSupernode));
    }

    [Fact]
    public void Pause_that_a_former_version_wrote_is_the_node_s_own()
    {
        NodeDocument read = JsonSerializer.Deserialize(
            """{"ChainId":10,"IsPaused":true,"PausedAt":"2026-12-01T00:00:00+00:00","PausedFor":"why"}""",
            StateJson.Default.NodeDocument)!;
        Assert.Equal((true, s_now, null, "why"), (read.IsPaused, read.PausedAt, read.PausedUntil, read.PausedFor));
    }
}
