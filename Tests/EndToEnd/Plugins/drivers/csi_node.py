"""The Node service of the test CSI driver. It enforces the specification's rules for its caller."""

import os
import pathlib

from . import mounts
from .plugin import KUBELET, Plugin, argument_parser, require
from .protocols import Protocol
from .volumes import HANDLE_PREFIX, Volume


class NodeService(Plugin):
    def __init__(self, arguments):
        super().__init__(arguments)
        self.options = arguments

    def get_info(self, _):
        segments = {f"{self.name}/zone": self.options.zone, f"{self.name}/rack": self.node}
        return {
            "node_id": f"id-of-{self.node}",
            "max_volumes_per_node": self.options.limit,
            "accessible_topology": {"segments": segments},
        }

    def get_capabilities(self, _):
        types = ["GET_VOLUME_STATS", "EXPAND_VOLUME"] + ["STAGE_UNSTAGE_VOLUME"] * self.options.stages
        return {"capabilities": [{"rpc": {"type": name}} for name in types]}

    def volume(self, request):
        return Volume(self.shared, request["volume_id"])

    def targets(self, state):
        return [target for target, node in state["published"].items() if node == self.node]

    def stage(self, request):
        path, capability = request["staging_target_path"], request["volume_capability"]
        require(self.options.stages, "the driver does not stage")
        require(path.startswith(f"{KUBELET}/") and os.path.isdir(path), f"no staging directory {path}")
        with self.volume(request).edit() as state:
            if self.options.attaches:
                require(self.node in state["attached"], "the volume is not attached")
                require(request.get("publish_context") == {"node": self.node}, "wrong publish context")
            require(state["staged"].setdefault(self.node, path) == path, "a second staging path")
            if "mount" in capability and not mounts.is_mounted(path):
                mounts.bind(state["source"], path, capability["mount"].get("mount_flags", []))
        return {}

    def unstage(self, request):
        path = request["staging_target_path"]
        with self.volume(request).edit() as state:
            require(not self.targets(state), "the volume is still published")
            require(state["staged"].pop(self.node, path) == path, "wrong staging path")
            mounts.unmount(path)
        return {}

    def publish(self, request):
        volume, target = self.volume(request), pathlib.Path(request["target_path"])
        capability, staging = request["volume_capability"], request.get("staging_target_path")
        require(target.is_relative_to(KUBELET) and target.parent.is_dir(), f"no directory for {target}")
        inline = request.get("volume_context", {}).get("csi.storage.k8s.io/ephemeral") == "true"
        if inline and not volume.directory.exists():
            volume.create(1 << 20)
        with volume.edit() as state:
            source = state["source"]
            if self.options.stages and not inline:
                require(
                    staging and state["staged"].get(self.node) == staging,
                    "the volume is not staged",
                )
                if "mount" in capability:
                    require(mounts.is_mounted(staging), "the volume was not staged since the reboot")
                    source = staging
            if not mounts.is_mounted(str(target)):
                target.mkdir(exist_ok=True) if "mount" in capability else target.touch()
                mounts.bind(source, str(target), ["ro"] * request.get("readonly", False))
            state["published"][str(target)] = self.node
        return {}

    def unpublish(self, request):
        volume, target = self.volume(request), pathlib.Path(request["target_path"])
        if not volume.directory.exists():
            return {}
        with volume.edit() as state:
            mounts.unmount(str(target))
            target.rmdir() if target.is_dir() else target.unlink(missing_ok=True)
            state["published"].pop(str(target), None)
        return {}

    def expand(self, request):
        size = int(request["capacity_range"]["required_bytes"])
        with self.volume(request).edit() as state:
            paths = self.targets(state) + [state["staged"].get(self.node)]
            require(request["volume_path"] in paths, "the volume is not at that path")
            require(size <= state["size"], "the controller has not expanded the volume")
            state["file_system_size"] = max(size, state["file_system_size"])
        return {"capacity_bytes": size}

    def get_stats(self, request):
        total = self.volume(request).state["file_system_size"]
        path = pathlib.Path(request["volume_path"])
        # The caller may ask during an unpublish, so this is an error but no violation.
        if not mounts.is_mounted(str(path)):
            raise OSError(f"{path} is not mounted")
        used = sum(file.stat().st_size for file in path.iterdir()) if path.is_dir() else 0
        return {"usage": [{"unit": "BYTES", "total": total, "used": used, "available": total - used}]}

    def run(self):
        methods = {
            "NodeGetInfo": self.get_info,
            "NodeGetCapabilities": self.get_capabilities,
            "NodeStageVolume": self.stage,
            "NodeUnstageVolume": self.unstage,
            "NodePublishVolume": self.publish,
            "NodeUnpublishVolume": self.unpublish,
            "NodeExpandVolume": self.expand,
            "NodeGetVolumeStats": self.get_stats,
        }
        handlers = self.handlers(
            Protocol(self.shared, "csi.proto", "csi.v1.Node"),
            methods,
            key=lambda request: request.get("volume_id", "").removeprefix(HANDLE_PREFIX),
        )
        self.serve_and_register("CSIPlugin", "1.0.0", handlers)


if __name__ == "__main__":
    parser = argument_parser()
    parser.add_argument("--zone", default="a")
    parser.add_argument("--limit", type=int, default=0)
    parser.add_argument("--attaches", action="store_true")
    parser.add_argument("--stages", action="store_true")
    NodeService(parser.parse_args()).run()
