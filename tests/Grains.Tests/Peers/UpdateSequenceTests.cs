using OpSync.Grains.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Peers;

/// <summary>A peer's updates on a silo whose clock is behind that of the peer's previous silo.</summary>
public sealed class UpdateSequenceTests
{
    private static readonly TimeSpan Skew = TimeSpan.FromSeconds(10);

    private readonly FakeTime _time = new();
    private readonly long _previous;

    public UpdateSequenceTests() => _previous = new UpdateSequence(new FakeTime(_time.GetUtcNow() + Skew)).Next();

    [Fact]
    public void Numbers_rise_across_a_move()
    {
        UpdateSequence sequence = new(_time) { Last = _previous };

        Assert.Equal([_previous + 1, _previous + 2], [sequence.Next(), sequence.Next()]);
    }

    [Fact]
    public void Numbers_catch_up_with_those_of_a_crashed_silo_once_the_skew_has_passed()
    {
        UpdateSequence sequence = new(_time);
        Assert.InRange(sequence.Next(), 1, _previous - 1);

        _time.Advance(Skew);

        Assert.Equal(_previous, sequence.Next());
    }
}
