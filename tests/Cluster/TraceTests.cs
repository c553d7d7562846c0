using OpSync.Cluster.Kit;
using OpSync.ProcessKit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>Cluster tracing: a silo's work is linked to the request that the gateway received.</summary>
[Full(Part.Cluster)]
public sealed class TraceTests(ClusterFixture fixture)
{
    [Fact]
    public async Task Range_span_in_a_silo_is_linked_to_the_request_that_posted_it()
    {
        await using OtlpReceiver collector = await OtlpReceiver.StartAsync();
        await using Deployment deployment = await Deployment.StartAsync(
            fixture.Postgres, new SampleBlocks(20), peers: 1, silos: 2, isFast: false,
            more: ["--otlp-endpoint", collector.Address]);
        deployment.Hurry();

        Assert.Equal("complete", (string?)(await deployment.EndAsync(await deployment.PostAsync()))["state"]);

        OtlpReceiver.Span[] spans = await TestTime.UntilAsync(
            () => Task.FromResult(collector.Spans.ToArray()),
            static all => all.Any(s => s.Name == "range") && all.Any(IsPost),
            static all => string.Join(' ', all.Select(s => s.Name)));
        Assert.Equal([spans.First(IsPost).Trace], spans.First(static s => s.Name == "range").Links);
        Assert.DoesNotContain(spans, static s => s.Name.Contains("Grain", StringComparison.Ordinal));

        static bool IsPost(OtlpReceiver.Span span) => span.Name.StartsWith("POST", StringComparison.Ordinal);
    }
}
