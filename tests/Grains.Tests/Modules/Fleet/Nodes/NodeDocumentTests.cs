using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Modules.Fleet;
using OpSync.Modules.Fleet.Nodes;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Nodes;

/// <summary>The pause of a node in the documents of earlier releases.</summary>
public sealed class NodeDocumentTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Fleet_wide_pause_that_an_older_version_also_wrote_to_the_old_keys_is_not_a_per_node_pause()
    {
        NodeDocument document = new() { ChainId = 10, PausedWithAll = new NodePause(Now, Now.AddHours(1), "why") };
        JsonObject json = JsonSerializer.SerializeToNode(document, FleetDocumentJson.Default.NodeDocument)!.AsObject();
        json.Add("IsPaused", true);

        NodeDocument read = json.Deserialize(FleetDocumentJson.Default.NodeDocument)!;

        Assert.Equal((false, true), (read.Individual!.IsPaused, read.Pause.IsPaused));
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
