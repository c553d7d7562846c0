using OpSync.Gateway.Streaming.Rules;
using Xunit;

namespace OpSync.Gateway.Tests.Streaming.Rules;

/// <summary>Only a fast stream with a backlog gets large pages, and only from spare memory.</summary>
public sealed class PageSizeTests
{
    [Theory]
    [InlineData(3, 130_000, 5, 2_048, 32)]
    [InlineData(29, 18_000, 5, 2_048, 233)]
    [InlineData(3, 130_000, 1_000, 512, 32)]   // a slow caller
    [InlineData(1, 130_000, 5, 512, 256)]      // at the tip
    [InlineData(0, 0, 0, 512, 256)]
    public void Next_page_depends_on_the_backlog_and_the_speed_of_the_caller(
        int blocks, int blockBytes, int sendMilliseconds, int kibibytes, int count)
    {
        PageSize next = PageSize.Smallest.After(blocks, blocks * blockBytes, TimeSpan.FromMilliseconds(sendMilliseconds));

        Assert.Equal(new PageSize(kibibytes << 10, count), next);
    }

    [Theory]
    [InlineData(16, 2_048)]
    [InlineData(7, 1_024)]
    [InlineData(3, 512)]
    [InlineData(-1, 512)]
    public void Large_page_shrinks_with_the_spare_budget(int spareMebibytes, int kibibytes) =>
        Assert.Equal(kibibytes << 10, new PageSize(2 << 20, 32).Within((long)spareMebibytes << 20).Bytes);
}
