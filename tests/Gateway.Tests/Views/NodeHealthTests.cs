using System.Net;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Tests.Kit;
using Xunit;

namespace OpSync.Gateway.Tests.Views;

/// <summary>Node health checks for load balancers.</summary>
public sealed class NodeHealthTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Node_health_and_alive_routes_return_200_or_503_with_a_one_line_reason()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync(static () => TestGateway.OpenAsync(grains: StubGrains.Over));
        await ExpectAsync("engine-1/health", HttpStatusCode.OK, "The node's head is 2 s old and 2 blocks behind.\n");
        await ExpectAsync("engine-1/health?maxLag=2.5&maxBehind=2", HttpStatusCode.OK);
        await ExpectAsync("engine-1/health?maxLag=2.4", HttpStatusCode.ServiceUnavailable);
        await ExpectAsync("engine-1/health?maxBehind=1", HttpStatusCode.ServiceUnavailable);
        await ExpectAsync("engine-1/health?maxLag=2.4&failOpen=true", HttpStatusCode.OK);
        await ExpectAsync("engine-1/health?failOpen=maybe", HttpStatusCode.BadRequest);
        await ExpectAsync("engine-1/health?format=xml", HttpStatusCode.BadRequest);
        await ExpectAsync("node-2/health", HttpStatusCode.ServiceUnavailable, "The node is in a rolling restart.\n");
        await ExpectAsync("engine-1/alive", HttpStatusCode.OK, "The client needs no restart.\n");
        await ExpectAsync(
            "node-2/alive", HttpStatusCode.ServiceUnavailable,
            "The client is stuck on a block that others have passed: restart it.\n");
        await ExpectAsync("missing/alive", HttpStatusCode.NotFound);
        await ExpectAsync("engine-1/health?maxLag=soon", HttpStatusCode.BadRequest);
        await ExpectAsync("engine-1/health?maxLag=-1", HttpStatusCode.BadRequest);
        await ExpectAsync("engine-1/health?maxAge=1", HttpStatusCode.BadRequest);
        await ExpectAsync("missing/health", HttpStatusCode.NotFound);

        // An unauthorized caller cannot learn which nodes exist.
        using HttpClient anonymous = gateway.NewClient();
        string[] answers = await Task.WhenAll(((string[])["engine-1", "missing"]).Select(async node =>
        {
            using HttpResponseMessage answer = await anonymous.GetAsync($"/v1/nodes/{node}/health", Token);
            return $"{answer.StatusCode} {await answer.Content.ReadAsStringAsync(Token)}";
        }));
        Assert.StartsWith("Unauthorized", answers[0], StringComparison.Ordinal);
        Assert.Equal(answers[0], answers[1]);

        async Task ExpectAsync(string path, HttpStatusCode status, string? text = null)
        {
            using HttpResponseMessage answer = await gateway.Client.GetAsync($"/v1/nodes/{path}", Token);
            string body = await answer.Content.ReadAsStringAsync(Token);
            Assert.True(answer.StatusCode == status, $"{path}: {answer.StatusCode} {body}");
            if (text is not null) Assert.Equal((text, "text/plain"), (body, answer.Content.Headers.ContentType?.MediaType));
        }
    }

    [Theory]
    [InlineData(NodeState.AtTip, 5, 30.0, null, true)]
    [InlineData(NodeState.Waiting, 300, 30.0, null, false)]   // the chain is stalled
    [InlineData(NodeState.Waiting, 300, null, 3L, true)]      // and the node is at its tip
    [InlineData(NodeState.Unreachable, 1, 30.0, null, false)]
    [InlineData(NodeState.Paused, 31, 30.0, null, false)]
    [InlineData(NodeState.Paused, 5, 30.0, null, true)]       // its own driver keeps it in sync
    [InlineData(NodeState.Starting, null, 30.0, null, false)]
    [InlineData(NodeState.Starting, null, null, 3L, false)]
    [InlineData(NodeState.Starting, null, null, null, false)]
    [InlineData(NodeState.AtTip, 3_600, null, null, true, 0)]   // held there on purpose, or its chain is not followed
    [InlineData(NodeState.AtTip, 3_600, 30.0, null, false, 0)]
    [InlineData(NodeState.Syncing, 3_600, null, null, false, 31)]
    public void Node_health_depends_on_the_node_state_and_the_maxLag_and_maxBehind_parameters(
        NodeState state, int? age, double? lagMax, long? behindMax, bool isFresh, int? late = null)
    {
        NodeReport node = new()
        {
            Name = "n",
            ChainId = 10,
            Address = "",
            State = state,
            Head = age is null ? null : new(100, default),
            Top = new(100, default),
            LagSeconds = age,
            LateSeconds = late,
        };
        Assert.Equal(isFresh, ServingPolicy.Evaluate(node.ToObservation(), new ServingLimits(lagMax, (ulong?)behindMax)).Passes);
    }
}
