using OpSync.Codec.OpStack;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Following;

/// <summary>
/// Simulates the other writers to a service's store: the previous process, operators who import files or set anchors, and
/// pruning.
/// </summary>
internal sealed class OtherWriters(GossipWorld world)
{
    /// <summary>Longest run that is written at a time.</summary>
    private const int RunMax = 60;

    public TimeSpan Pause() => world.Plan.BlockTime * world.Random.Next(5, 80);

    /// <summary>Writes the blocks left by an earlier process, which an L1 reorg may have invalidated since.</summary>
    /// <param name="isOld">True for a version that did not check parent and child links.</param>
    public void Leave(FollowNode node, bool isOld)
    {
        L2BlockRef tip = world.Tip;
        ulong depth = (ulong)world.Random.Next((int)Math.Min(RunMax, tip.Id.Number));
        L2BlockRef dead = world.Tree.Ancestor(tip, tip.Id.Number - depth);
        for (ulong n = 0; n < depth; n++) dead = world.Tree.Extend(dead.Id);
        TrustRank rank = world.Random.Next(2) == 0 ? TrustRank.Configured : TrustRank.Signed;
        node.Store.IsCareless = isOld;
        Write(node, dead, depth + (ulong)world.Random.Next(RunMax), rank);
        if (isOld && depth > 2)
        {
            L2BlockRef upper = world.Tree.Ancestor(tip, tip.Id.Number - (depth / 2));
            node.Store.OldBreaks.UnionWith([upper.Id.Number, upper.Id.Number + 1]);
            if (world.Tree.Find(upper.ParentHash) is not null) Write(node, upper, 1, TrustRank.Safe);
        }

        node.Store.IsCareless = false;
    }

    /// <summary>Performs a random write to a running service's store.</summary>
    public void Act(FollowNode node)
    {
        L2BlockRef tip = world.Tip;
        L2BlockRef top = world.Tree.Ancestor(tip, tip.Id.Number - (ulong)world.Random.Next((int)Math.Min(RunMax, tip.Id.Number)));
        switch (world.Random.Next(4))
        {
            case 0 when node.Record.From is { } from:
                world.Trace.Add(world.Scheduler.Now, "prunes below", node.Name, from);
                node.Store.Prune(from);
                break;
            case 1 when node.Heads.Rejected.Count == 0:
                // An operator who does not know yet that this branch was reorged out.
                ulong left = Math.Min(top.Id.Number - 1, (ulong)world.Random.Next(20));
                L2BlockRef dead = world.Tree.Ancestor(top, top.Id.Number - left);
                for (int n = world.Random.Next(10); n > 0; n--) dead = world.Tree.Extend(dead.Id);
                Order(node, dead);
                break;
            case 2 when node.Heads.Rejected.Count == 0:
                Order(node, top);
                break;
            default:
                break;
        }
    }

    /// <summary>A range or a file, with its highest block as its anchor.</summary>
    private void Order(FollowNode node, L2BlockRef top)
    {
        ulong count = 1 + (ulong)world.Random.Next(RunMax);
        world.Trace.Add(world.Scheduler.Now, "gets a range with an anchor", node.Name, top.Id.Number, count);
        if (Write(node, top, count, TrustRank.Configured)) return;
        ulong first = top.Id.Number - Math.Min(count - 1, top.Id.Number - 1);
        node.Store.Switch(new SetCanonicalRequest(top.Id, TrustRank.Configured, first));
    }

    private bool Write(FollowNode node, L2BlockRef top, ulong count, TrustRank rank)
    {
        node.Checks.OnOrdered(top.Id);
        bool isClean = true;
        for (L2BlockRef? at = top; at is { Id.Number: > 0 } block && count > 0; count--)
        {
            isClean &= node.Store.Append(block.Id, block.ParentHash, rank);
            at = world.Tree.Find(block.ParentHash);
        }

        return isClean;
    }
}
