using OpSync.Fuzz.Kit;
using OpSync.Fuzz.Targets;

namespace OpSync.Fuzz;

public class DiscoveryTests
{
    [Fact]
    public void Node_record_mutated_and_signed_agrees_with_the_reference_decoder() => Fuzzer.Run(new NodeRecordTarget());

    [Fact]
    public void Discovery_message_mutated_agrees_with_the_reference_decoder() => Fuzzer.Run(new DiscoveryMessageTarget());
}
