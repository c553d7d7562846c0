using Xunit;

namespace OpSync.Conventions.Sources;

public sealed class WaitRulesTests
{
    [Fact]
    public void Channel_waits_in_the_sources_pass_a_cancellation_token() =>
        Faults.None(SourceTree.CSharp("src").SelectMany(WaitRules.ChannelWaitsWithoutToken));

    [Theory]
    [InlineData("await queue.Writer.WriteAsync(F(a, b));", true)]
    [InlineData("await lane.Queue.Reader.WaitToReadAsync();", true)]
    [InlineData("await queue.Writer.WriteAsync(item, stop);", false)]
    [InlineData("await queue.Reader.ReadAsync(stop);", false)]
    [InlineData("await Console.Out.WriteAsync(text);", false)]
    public void Channel_wait_without_a_token_is_detected(string code, bool found) =>
        Assert.Equal(found, WaitRules.ChannelWaitsWithoutToken(new SourceFile("src/A.cs", code)).Any());
}
