# A custom resource with a finalizer, which delays the deletion of its namespace.
apiVersion: shop.test/v1
kind: Voucher
metadata: { name: gift, namespace: shop, finalizers: [shop.test/redeem] }
